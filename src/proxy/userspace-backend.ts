import { sortedEntries } from '../base/order.ts';
import { hostPrefixOf, parseIpAddress, prefixContains, type IpPrefix } from '../linux/command-values.ts';
import type { Timer } from '../platform/clock.ts';
import type { Datagrams } from '../platform/datagrams.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Address, Listener } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';
import { EndpointChooser } from './endpoint-chooser.ts';
import type { ProxyBackend } from './proxy-backend.ts';
import type { ProxyEndpoint, ProxyRule } from './proxy-rule.ts';
import type { ProxyTableChange } from './proxy-table.ts';
import { Relay } from './relay.ts';
import { UdpRelay } from './udp-relay.ts';

export interface UserspaceBackendOptions {
  /** Maps a ClusterIP to the address on which this node listens for it (see `mapServiceAddress`). */
  readonly serviceAddress: (clusterIP: string) => string;
  /**
   * The node's address, on which node ports are served, and the Services that have it as an external address.
   * If unset, neither is served.
   */
  readonly nodePortHost?: string;
  /** If undefined, UDP ports are not served. */
  readonly datagrams?: Datagrams | undefined;
  /** The delay before retrying a failed bind. Defaults to 10 s. */
  readonly bindRetryMillis?: number;
  /** The timeout for connecting to one endpoint. Defaults to 2 s. */
  readonly connectTimeoutMillis?: number;
  /** The number of endpoints that one connection tries. Defaults to 3. */
  readonly connectAttemptsMax?: number;
  /**
   * The maximum number of open connections per rule. Further ones are closed immediately. Defaults to 4096.
   */
  readonly connectionsMax?: number;
}

/**
 * A proxy backend that needs no privileges. It listens on a separate address for each rule and relays every
 * connection. Endpoints see the node's address instead of the client's.
 */
export class UserspaceBackend implements ProxyBackend {
  readonly #platform: Platform;
  readonly #options: UserspaceOptions;
  /** Keyed by rule, and then by address. */
  readonly #listeners = new Map<string, Map<string, ServiceListener>>();

  constructor(platform: Platform, options: UserspaceBackendOptions) {
    this.#platform = platform;
    this.#options = {
      bindRetryMillis: 10_000,
      connectTimeoutMillis: 2_000,
      connectAttemptsMax: 3,
      connectionsMax: 4096,
      ...options,
    };
  }

  async apply(change: ProxyTableChange): Promise<void> {
    const desired = new Map(change.set.map((rule) => [rule.key, this.#frontendsOf(rule)]));
    // Listeners close before any opens, because an address may move from one Service to another.
    for (const key of [...change.removed, ...desired.keys()]) await this.#closeExcept(key, desired.get(key));
    for (const [key, frontends] of desired) {
      const listeners = this.#listeners.get(key) ?? new Map<string, ServiceListener>();
      this.#listeners.set(key, listeners);
      for (const [name, frontend] of frontends) {
        const known = listeners.get(name);
        if (known !== undefined) {
          known.replace(frontend);
          continue;
        }
        const listener = new ServiceListener(this.#platform, this.#options, frontend);
        listeners.set(name, listener);
        await listener.open();
      }
    }
  }

  async close(): Promise<void> {
    for (const [key] of sortedEntries(this.#listeners)) await this.#closeExcept(key, undefined);
  }

  /** Returns the addresses at which this node serves a rule, keyed by host and port. */
  #frontendsOf(rule: ProxyRule): ReadonlyMap<string, Frontend> {
    const { serviceAddress, nodePortHost: host, datagrams } = this.#options;
    const { clusterIP, port, protocol, service, externalAccess } = rule;
    if (protocol === 'SCTP' || (protocol === 'UDP' && datagrams === undefined)) {
      this.#platform.logger.warn('userspace proxy does not support the protocol, skipping service port', {
        service,
        protocol,
      });
      return new Map();
    }
    const frontends: Frontend[] = [{ rule, address: { host: serviceAddress(clusterIP), port } }];
    if (externalAccess !== undefined && host !== undefined) {
      const { nodePort, ips, restricted, localEndpoints, endpoints } = externalAccess;
      const external = { ...rule, endpoints: localEndpoints ?? endpoints };
      if (nodePort !== undefined) frontends.push({ rule: external, address: { host, port: nodePort } });
      // Nodes on one machine share an address. One without endpoints must leave it to one that has some.
      if (ips.some((ip) => ip === host) && localEndpoints?.length !== 0) {
        const sourceRanges = restricted?.ips.some((ip) => ip === host) ? restricted.sourceRanges : undefined;
        frontends.push({ rule: external, address: { host, port }, sourceRanges });
      }
    }
    return new Map(frontends.map((each) => [`${each.address.host} ${each.address.port}`, each]));
  }

  /** Closes the listeners of a rule that are not among `kept`, or all of them if it is undefined. */
  async #closeExcept(key: string, kept: ReadonlyMap<string, Frontend> | undefined): Promise<void> {
    const listeners = this.#listeners.get(key) ?? new Map<string, ServiceListener>();
    for (const [name, listener] of listeners) {
      if (kept?.has(name) === true) continue;
      await listener.close();
      listeners.delete(name);
    }
    if (kept === undefined) this.#listeners.delete(key);
  }
}

type Optional = 'nodePortHost' | 'datagrams';
type UserspaceOptions = Required<Omit<UserspaceBackendOptions, Optional>> &
  Pick<UserspaceBackendOptions, Optional>;

/** One address of a rule. `rule` has the endpoints for the clients of that address. */
interface Frontend {
  readonly rule: ProxyRule;
  readonly address: Address;
  /** If set, only clients in these ranges are served. */
  readonly sourceRanges?: readonly IpPrefix[] | undefined;
}

/** The listener and open connections of one frontend. */
class ServiceListener {
  readonly address: Address;
  readonly #platform: Platform;
  readonly #options: UserspaceOptions;
  readonly #chooser: EndpointChooser;
  readonly #relays = new Set<Relay>();
  #sourceRanges: Frontend['sourceRanges'];
  #listener: Pick<Listener, 'close'> | undefined;
  #retry: Timer | undefined;
  #closed = false;

  constructor(platform: Platform, options: UserspaceOptions, { rule, address, sourceRanges }: Frontend) {
    this.address = address;
    this.#sourceRanges = sourceRanges;
    this.#platform = platform;
    this.#options = options;
    this.#chooser = new EndpointChooser(rule);
  }

  /** Applies a changed rule to new connections. As with kube-proxy, open connections are unaffected. */
  replace({ rule, sourceRanges }: Frontend): void {
    this.#sourceRanges = sourceRanges;
    this.#chooser.replace(rule);
  }

  async open(): Promise<void> {
    const { rule } = this.#chooser;
    const { address } = this;
    try {
      const listener = await this.#listen();
      if (this.#closed) return await listener.close();
      this.#listener = listener;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      const { bindRetryMillis } = this.#options;
      // Nodes on one machine share a loopback address, so this is expected. The agent that binds the port serves
      // all endpoints.
      const isShared = address.host === this.#options.nodePortHost && address.host.startsWith('127.');
      const level = isShared && error.code === 'EADDRINUSE' ? 'debug' : 'warn';
      this.#platform.logger[level]('failed to bind service address, retrying', {
        service: rule.service,
        address: `${address.host}:${address.port}`,
        code: error.code,
        remedy: remedyOf(error),
        retryMillis: bindRetryMillis,
      });
      if (this.#closed) return;
      this.#retry = this.#platform.clock.setTimer(bindRetryMillis, () => this.#runDetached(this.open()));
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#retry?.cancel();
    for (const relay of this.#relays) relay.destroy();
    await this.#listener?.close();
  }

  #listen(): Promise<Pick<Listener, 'close'>> {
    const { datagrams } = this.#options;
    if (this.#chooser.rule.protocol === 'TCP' || datagrams === undefined)
      return this.#platform.network.streams.listen(this.address, (stream) => this.#accept(stream));
    const relay = new UdpRelay(this.#platform, datagrams, this.#chooser);
    return relay.listen(this.address, (client) => this.#admits(client));
  }

  #admits(client: string): boolean {
    if (this.#sourceRanges === undefined) return true;
    const ip = parseIpAddress(client);
    return ip !== undefined && this.#sourceRanges.some((range) => prefixContains(range, hostPrefixOf(ip)));
  }

  #accept(client: ByteStream): StreamEvents {
    const nowMillis = this.#platform.clock.monotonicMillis();
    const { connectAttemptsMax, connectionsMax } = this.#options;
    const relay = new Relay(this.#platform, client);
    const endpoints =
      this.#relays.size < connectionsMax && this.#admits(client.remoteHost)
        ? this.#chooser.choose(client.remoteHost, nowMillis, connectAttemptsMax)
        : [];
    this.#relays.add(relay);
    this.#runDetached(this.#relay(relay, client, endpoints), () => relay.destroy());
    const { clientEvents } = relay;
    return {
      ...clientEvents,
      closed: (error) => {
        this.#relays.delete(relay);
        clientEvents.closed(error);
      },
    };
  }

  /** Runs work that no caller awaits, and contains its exceptions so that they do not terminate the agent. */
  #runDetached(work: Promise<void>, cleanUp = (): void => {}): void {
    work.catch((error: unknown) => {
      cleanUp();
      const { service } = this.#chooser.rule;
      this.#platform.containment.contain('background-task', error, { task: 'userspace-proxy', service });
    });
  }

  async #relay(relay: Relay, client: ByteStream, endpoints: readonly ProxyEndpoint[]): Promise<void> {
    const chosen = await relay.connect(endpoints, this.#options.connectTimeoutMillis);
    if (chosen === undefined) return;
    this.#chooser.remember(client.remoteHost, chosen, this.#platform.clock.monotonicMillis());
  }
}

function remedyOf(error: NetworkError): string {
  switch (error.code) {
    case 'EACCES':
      return 'ports below 1024 need root or CAP_NET_BIND_SERVICE: run the agent with it, or use a higher service port';
    case 'EADDRINUSE':
      return 'another process is listening on the address: stop it, or give this node another service CIDR';
    case 'EADDRNOTAVAIL':
      return 'the address does not belong to this machine: use a service CIDR inside 127.0.0.0/8';
    default:
      return error.message;
  }
}
