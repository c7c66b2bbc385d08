import { sortedEntries } from '../base/order.ts';
import type { Timer } from '../platform/clock.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Address, Listener } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';
import { EndpointChooser } from './endpoint-chooser.ts';
import type { ProxyBackend } from './proxy-backend.ts';
import type { ProxyEndpoint, ProxyRule } from './proxy-rule.ts';
import type { ProxyTableChange } from './proxy-table.ts';
import { Relay } from './relay.ts';

export interface UserspaceBackendOptions {
  /** Maps a ClusterIP to the address on which this node listens for it (see `mapServiceAddress`). */
  readonly serviceAddress: (clusterIP: string) => string;
  /** The address on which node ports are served. If unset, they are not served. */
  readonly nodePortHost?: string;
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
 * connection. It supports only TCP, and endpoints see the node's address instead of the client's.
 */
export class UserspaceBackend implements ProxyBackend {
  readonly #platform: Platform;
  readonly #options: UserspaceOptions;
  readonly #ports = new Map<string, ServiceListener>();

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
    for (const key of change.removed) {
      await this.#close(key);
      await this.#close(nodePortKey(key));
    }
    for (const rule of change.set) {
      await this.#applyNodePort(rule);
      const known = this.#ports.get(rule.key);
      if (known !== undefined) {
        known.replace(rule);
      } else if (rule.protocol === 'TCP') {
        await this.#open(rule.key, rule, {
          host: this.#options.serviceAddress(rule.clusterIP),
          port: rule.port,
        });
      } else {
        this.#platform.logger.warn('userspace proxy supports only TCP, skipping service port', {
          service: rule.service,
          protocol: rule.protocol,
        });
      }
    }
  }

  async close(): Promise<void> {
    for (const [key] of sortedEntries(this.#ports)) await this.#close(key);
  }

  /** A node port has its own endpoint chooser, because external traffic may use different endpoints. */
  async #applyNodePort(rule: ProxyRule): Promise<void> {
    const { nodePortHost } = this.#options;
    const { nodePort, localEndpoints, endpoints = [] } = rule.externalAccess ?? {};
    const key = nodePortKey(rule.key);
    const known = this.#ports.get(key);
    if (known !== undefined && known.address.port !== nodePort) await this.#close(key);
    if (nodePort === undefined || nodePortHost === undefined || rule.protocol !== 'TCP') return;
    const externalRule = { ...rule, endpoints: localEndpoints ?? endpoints };
    if (this.#ports.has(key)) this.#ports.get(key)!.replace(externalRule);
    else await this.#open(key, externalRule, { host: nodePortHost, port: nodePort });
  }

  async #open(key: string, rule: ProxyRule, address: Address): Promise<void> {
    const listener = new ServiceListener(this.#platform, this.#options, rule, address);
    this.#ports.set(key, listener);
    await listener.open();
  }

  async #close(key: string): Promise<void> {
    await this.#ports.get(key)?.close();
    this.#ports.delete(key);
  }
}

type UserspaceOptions = Required<Omit<UserspaceBackendOptions, 'nodePortHost'>> &
  Pick<UserspaceBackendOptions, 'nodePortHost'>;

function nodePortKey(key: string): string {
  return `${key} from outside`;
}

/** The listener and open connections of one rule. */
class ServiceListener {
  readonly address: Address;
  readonly #platform: Platform;
  readonly #options: UserspaceOptions;
  readonly #chooser: EndpointChooser;
  readonly #relays = new Set<Relay>();
  #listener: Listener | undefined;
  #retry: Timer | undefined;
  #closed = false;

  constructor(platform: Platform, options: UserspaceOptions, rule: ProxyRule, address: Address) {
    this.address = address;
    this.#platform = platform;
    this.#options = options;
    this.#chooser = new EndpointChooser(rule);
  }

  /** Applies a changed rule to new connections. As with kube-proxy, open connections are unaffected. */
  replace(rule: ProxyRule): void {
    this.#chooser.replace(rule);
  }

  async open(): Promise<void> {
    const { rule } = this.#chooser;
    const { address } = this;
    try {
      const listener = await this.#platform.network.streams.listen(address, (stream) => this.#accept(stream));
      if (this.#closed) return await listener.close();
      this.#listener = listener;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      const { bindRetryMillis } = this.#options;
      // Nodes on one machine share an address, so this is expected. The agent that binds the port serves all
      // endpoints.
      const level =
        address.host === this.#options.nodePortHost && error.code === 'EADDRINUSE' ? 'debug' : 'warn';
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

  #accept(client: ByteStream): StreamEvents {
    const nowMillis = this.#platform.clock.monotonicMillis();
    const { connectAttemptsMax, connectionsMax } = this.#options;
    const relay = new Relay(this.#platform, client);
    const endpoints =
      this.#relays.size < connectionsMax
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
