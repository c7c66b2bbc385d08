import { badRequest, internal } from '../../api/meta/errors.ts';
import { ApiError } from '../../api/meta/status.ts';
import type { Node } from '../../api/types/node.ts';
import { concatBytes, decodeUtf8 } from '../../base/bytes.ts';
import { inParallel } from '../../base/parallel.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Http, HttpRequest, HttpRequestOptions, HttpResponse } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ByteStream, Dial, StreamEvents } from '../../platform/streams.ts';
import { TimedCache } from '../timed-cache.ts';
import { kubeletAddress, knownKubeletAddress } from './kubelet-address.ts';
import { silent, Tunnels } from './tunnels.ts';

/** Most of a kubelet's refusal that is read to be repeated. */
const refusalBytesMax = 4_096;
/** A port that takes no connection in this time is closed. */
const knockMillis = 1_000;
/** So long nobody knocks there again. */
const closedMillis = 300_000;
const knocksAtOnceMax = 256;

/** Where a server tells the TunnelStatus of its nodes (`drydock status`). */
export const tunnelStatusPath = '/debug/tunnels';

export interface KubeletClientOptions {
  readonly tls: 'mutual' | 'none';
  /** The client for kubelets, if they have a different CA than other servers. Defaults to the platform's. */
  readonly http?: Http;
  /** Which of a node's addresses is used: the first kind that it has. Default: InternalIP, Hostname, ExternalIP. */
  readonly addressTypes?: readonly string[];
  /** For the head of an answer. Default: the platform's. */
  readonly timeoutMillis?: number;
}

export interface KubeletRequestOptions {
  readonly timeoutMillis?: number;
  /** The request wants to go on in another protocol, with this. */
  readonly accept?: (stream: ByteStream) => StreamEvents;
}

/** A node whose agent holds a tunnel open to this server. */
export interface TunnelStatus {
  readonly node: string;
  /** Whether the node's own port is closed to this server, so that all goes through the tunnel. */
  readonly isNeeded: boolean;
}

/**
 * kubelets/: the way from the API server to kubelets.
 *
 * Boundary: everybody here who has something to ask a kubelet asks by this client, and none sees which way it goes.
 *
 * Invariants
 *   K1  A node's own port comes first. The tunnel is for nodes behind a firewall or an address translation.
 *   K2  A tunnel carries the same TLS as the direct way: the kubelet sees who asks, and this server sees which kubelet answers.
 */
export class KubeletClient {
  readonly tunnels: Tunnels;
  readonly #platform: Platform;
  readonly #options: KubeletClientOptions;
  /** Ports that were closed, by their addresses. */
  readonly #closed: TimedCache<true>;

  constructor(platform: Platform, options: KubeletClientOptions) {
    this.tunnels = new Tunnels(platform.clock);
    this.#platform = platform;
    this.#options = options;
    this.#closed = new TimedCache(platform.clock);
  }

  /** @throws ApiError InternalError when the node has not said it yet */
  addressOf(node: Node): Address {
    return kubeletAddress(node, this.#options.addressTypes);
  }

  /** Rejects with a NetworkError, and with ApiError InternalError when nobody knows where the kubelet is. */
  async request(
    node: Node,
    request: HttpRequest,
    { accept, timeoutMillis = this.#options.timeoutMillis }: KubeletRequestOptions = {},
  ): Promise<HttpResponse> {
    const address = this.addressOf(node);
    const dial = await this.#wayTo(node.metadata.name, address);
    const options: HttpRequestOptions = {
      tls: this.#options.tls,
      ...(timeoutMillis !== undefined && { timeoutMillis }),
      ...(dial !== undefined && { dial }),
    };
    const { http = this.#platform.network.http } = this.#options;
    return http.request(address, request, options, accept);
  }

  /** What the kubelet answers with the status `expected`; anything else is told to the client. Rejects with ApiError. */
  async ask(
    node: Node,
    request: HttpRequest,
    expected: number,
    options?: KubeletRequestOptions,
  ): Promise<HttpResponse> {
    let response: HttpResponse;
    try {
      response = await this.request(node, request, options);
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      const { host, port } = this.addressOf(node);
      throw internal(`Get "https://${host}:${port}${request.path}": ${error.message}`);
    }
    if (response.status !== expected) throw await refusalOf(response);
    return response;
  }

  /** How the nodes stand whose agents hold tunnels open. `nodes`: all that there are. */
  async tunnelStatus(nodes: readonly Node[]): Promise<readonly TunnelStatus[]> {
    const tunnelled = new Set(this.tunnels.nodes);
    const found: TunnelStatus[] = [];
    await inParallel(nodes, knocksAtOnceMax, async (node) => {
      const address = knownKubeletAddress(node, this.#options.addressTypes);
      const { name } = node.metadata;
      if (address === undefined || !tunnelled.has(name)) return;
      found.push({ node: name, isNeeded: !(await this.#isOpen(address)) });
    });
    return found;
  }

  /** undefined: by a connection of its own. */
  async #wayTo(node: string, address: Address): Promise<Dial | undefined> {
    const tunnel = this.tunnels.to(node);
    return tunnel === undefined || (await this.#isOpen(address)) ? undefined : tunnel;
  }

  /** An open port is asked each time: that costs next to nothing, and a request that hangs costs much. */
  async #isOpen(address: Address): Promise<boolean> {
    const key = `${address.host} ${address.port}`;
    if (this.#closed.get(key) === true) return false;
    try {
      const options = { timeoutMillis: knockMillis };
      const stream = await this.#platform.network.streams.connect(address, silent, options);
      stream.destroy();
      return true;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      this.#closed.set(key, true, closedMillis);
      return false;
    }
  }
}

async function refusalOf(response: HttpResponse): Promise<ApiError> {
  const parts: Uint8Array[] = [];
  let length = 0;
  if (response.body instanceof Uint8Array) {
    parts.push(response.body);
  } else {
    for await (const part of response.body) {
      parts.push(part);
      length += part.length;
      if (length >= refusalBytesMax) break;
    }
  }
  const text = decodeUtf8(concatBytes(parts).subarray(0, refusalBytesMax)).trim();
  return response.status >= 400 && response.status < 500 ? badRequest(text) : internal(text);
}
