import { must } from '../base/assert.ts';
import type { Timer } from '../platform/clock.ts';
import type { Datagrams, DatagramSocket } from '../platform/datagrams.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Address } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';

/** A flow ends after this long without a datagram, like an assured UDP flow in Linux's connection tracking. */
const idleMillis = 120_000;
/** The maximum number of flows per address. Each has a socket. A new flow evicts the least recently used. */
const flowsMax = 512;
/** The number of datagrams of a flow that may wait for its socket to open. Further ones are dropped. */
const waitingMax = 16;

interface Endpoint {
  readonly ip: string;
  readonly port: number;
}

/** The part of an EndpointChooser that the relay uses. */
interface Chooser {
  readonly rule: { readonly endpoints: readonly Endpoint[] };
  choose(client: string, nowMillis: number, attemptsMax: number): readonly Endpoint[];
  remember(client: string, endpoint: Endpoint, nowMillis: number): void;
}

interface Flow {
  readonly endpoint: Endpoint;
  readonly waiting: Uint8Array[];
  socket?: DatagramSocket;
  expiry?: Timer;
}

/** Relays the datagrams of one Service address. Each client address and port stays with one endpoint. */
export class UdpRelay {
  readonly #platform: Platform;
  readonly #datagrams: Datagrams;
  readonly #chooser: Chooser;
  /** Keyed by the client's address and port, least recently used first. */
  readonly #flows = new Map<string, Flow>();
  #socket: DatagramSocket | undefined;

  constructor(platform: Platform, datagrams: Datagrams, chooser: Chooser) {
    this.#platform = platform;
    this.#datagrams = datagrams;
    this.#chooser = chooser;
  }

  /**
   * Binds `address`, and relays for the clients that `admits` accepts. They may be in another network than the
   * endpoints. Rejects with a NetworkError.
   */
  async listen(
    address: Address,
    admits: (client: string) => boolean,
    clients = this.#datagrams,
  ): Promise<this> {
    this.#socket = await clients.open(address, (bytes, client) => {
      if (admits(client.host)) this.#fromClient(bytes, client);
    });
    return this;
  }

  get address(): Address {
    return must(this.#socket).address;
  }

  async close(): Promise<void> {
    await this.#socket?.close();
    for (const key of this.#flows.keys()) this.#end(key);
  }

  #fromClient(bytes: Uint8Array, client: Address): void {
    const key = `${client.host} ${client.port}`;
    const known = this.#flows.get(key);
    const isCurrent = this.#chooser.rule.endpoints.some(
      ({ ip, port }) => ip === known?.endpoint.ip && port === known.endpoint.port,
    );
    const flow = isCurrent ? known : this.#start(key, client);
    if (flow === undefined) return;
    this.#touch(key, flow);
    if (flow.socket !== undefined) flow.socket.send(bytes, addressOf(flow.endpoint));
    else if (flow.waiting.length < waitingMax) flow.waiting.push(bytes);
  }

  /** Starts a flow, in place of one whose endpoint is gone. Returns undefined if there is no endpoint. */
  #start(key: string, client: Address): Flow | undefined {
    this.#end(key);
    const nowMillis = this.#platform.clock.monotonicMillis();
    const [endpoint] = this.#chooser.choose(client.host, nowMillis, 1);
    if (endpoint === undefined) return undefined;
    this.#chooser.remember(client.host, endpoint, nowMillis);
    const [oldest] = this.#flows.keys();
    if (oldest !== undefined && this.#flows.size >= flowsMax) this.#end(oldest);
    const flow: Flow = { endpoint, waiting: [] };
    this.#connect(key, client, flow).catch((error: unknown) => {
      if (this.#flows.get(key) === flow) this.#end(key);
      if (!(error instanceof NetworkError))
        this.#platform.containment.contain('background-task', error, { task: 'userspace-proxy' });
    });
    return flow;
  }

  async #connect(key: string, client: Address, flow: Flow): Promise<void> {
    const { ip, port } = flow.endpoint;
    const any = { host: ip.includes(':') ? '::' : '0.0.0.0', port: 0 };
    const socket = await this.#datagrams.open(any, (bytes, from) => {
      // A pod on the loopback that binds all addresses replies from 127.0.0.1, whichever address is its own.
      const isEndpoint = from.host === ip || (ip.startsWith('127.') && from.host.startsWith('127.'));
      if (!isEndpoint || from.port !== port || this.#flows.get(key) !== flow) return;
      this.#touch(key, flow);
      this.#socket?.send(bytes, client);
    });
    if (this.#flows.get(key) !== flow) return await socket.close();
    flow.socket = socket;
    for (const bytes of flow.waiting.splice(0)) socket.send(bytes, addressOf(flow.endpoint));
  }

  #touch(key: string, flow: Flow): void {
    this.#flows.delete(key);
    this.#flows.set(key, flow);
    flow.expiry?.cancel();
    flow.expiry = this.#platform.clock.setTimer(idleMillis, () => this.#end(key));
  }

  #end(key: string): void {
    const flow = this.#flows.get(key);
    this.#flows.delete(key);
    flow?.expiry?.cancel();
    void flow?.socket?.close();
  }
}

function addressOf({ ip, port }: Endpoint): Address {
  return { host: ip, port };
}
