import { hostPrefixOf, parseIpAddress, prefixContains, type IpPrefix } from '../linux/command-values.ts';
import type { Timer } from '../platform/clock.ts';
import type { Datagrams } from '../platform/datagrams.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Address, Listener } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';
import { EndpointChooser } from './endpoint-chooser.ts';
import type { ProxyEndpoint, ProxyRule } from './proxy-rule.ts';
import { Relay } from './relay.ts';
import { UdpRelay } from './udp-relay.ts';

export interface ServiceListenerOptions {
  /** If undefined, UDP ports are not served. */
  readonly datagrams?: Datagrams | undefined;
  /** The delay before retrying a failed bind. Defaults to 10 s. */
  readonly bindRetryMillis?: number;
  /** The timeout for connecting to one endpoint. Defaults to 2 s. */
  readonly connectTimeoutMillis?: number;
  /** The number of endpoints that one connection tries. Defaults to 3. */
  readonly connectAttemptsMax?: number;
  /** Called when a bind has succeeded after an earlier one failed. */
  readonly recovered?: () => void;
}

/** One address of a rule. `rule` has the endpoints for the clients of that address. */
export interface Frontend {
  readonly rule: ProxyRule;
  readonly address: Address;
  /** If set, only clients in these ranges are served. */
  readonly sourceRanges?: readonly IpPrefix[] | undefined;
  /** Set if another node or program on this machine may have the port, which then causes no warning. */
  readonly isShared?: boolean;
}

/** The listener and open connections of one frontend. */
export class ServiceListener {
  readonly address: Address;
  readonly #platform: Platform;
  readonly #options: ServiceListenerOptions;
  readonly #chooser: EndpointChooser;
  readonly #relays = new Set<Relay>();
  readonly #isShared: boolean;
  #sourceRanges: Frontend['sourceRanges'];
  #listener: Pick<Listener, 'address' | 'close'> | undefined;
  #retry: Timer | undefined;
  #closed = false;

  constructor(
    platform: Platform,
    options: ServiceListenerOptions,
    { rule, address, sourceRanges, isShared = false }: Frontend,
  ) {
    this.#isShared = isShared;
    this.address = address;
    this.#sourceRanges = sourceRanges;
    this.#platform = platform;
    this.#options = options;
    this.#chooser = new EndpointChooser(rule);
  }

  /** Undefined until the address is bound. */
  get boundPort(): number | undefined {
    return this.#listener?.address.port;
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
      this.#platform.lastingErrors?.clear('proxy', this.#subject);
      if (this.#retry !== undefined) this.#options.recovered?.();
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      const { bindRetryMillis = 10_000 } = this.#options;
      const level = this.#isShared && error.code === 'EADDRINUSE' ? 'debug' : 'warn';
      this.#platform.logger[level]('failed to bind service address, retrying', {
        service: rule.service,
        address: `${address.host}:${address.port}`,
        code: error.code,
        remedy: remedyOf(error),
        retryMillis: bindRetryMillis,
      });
      if (this.#closed) return;
      if (level === 'warn')
        this.#platform.lastingErrors?.publish({
          component: 'proxy',
          object: this.#subject,
          cause: error.message,
          remedy: remedyOf(error),
        });
      this.#retry = this.#platform.clock.setTimer(bindRetryMillis, () => this.#runDetached(this.open()));
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#platform.lastingErrors?.clear('proxy', this.#subject);
    this.#retry?.cancel();
    for (const relay of this.#relays) relay.destroy();
    await this.#listener?.close();
  }

  get #subject(): string {
    const { service, protocol } = this.#chooser.rule;
    return `${service} on ${this.address.host}:${this.address.port}/${protocol}`;
  }

  #listen(): Promise<Pick<Listener, 'address' | 'close'>> {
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
    const { connectAttemptsMax = 3 } = this.#options;
    const relay = new Relay(this.#platform, client);
    const endpoints = this.#admits(client.remoteHost)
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
    const chosen = await relay.connect(endpoints, this.#options.connectTimeoutMillis ?? 2_000);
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
