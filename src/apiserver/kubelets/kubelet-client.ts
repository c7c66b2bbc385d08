import { badRequest, internal } from '../../api/meta/errors.ts';
import { ApiError } from '../../api/meta/status.ts';
import type { Node } from '../../api/types/node.ts';
import { concatBytes, decodeUtf8 } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import { inParallel } from '../../base/parallel.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Http, HttpRequest, HttpRequestOptions, HttpResponse } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ByteStream, Dial, StreamEvents } from '../../platform/streams.ts';
import { TimedCache } from '../timed-cache.ts';
import { kubeletAddress, knownKubeletAddress } from './kubelet-address.ts';
import { ignoreEvents, Tunnels, type HeartbeatReceiver } from './tunnels.ts';

/** The maximum length of a kubelet's error response that is passed on to the client. */
const errorBytesMax = 4_096;
/** A port that accepts no connection within this time is considered closed. */
const probeTimeoutMillis = 1_000;
/** How long a closed port is not probed again. */
const closedMillis = 300_000;
const concurrentProbesMax = defineLimit('apiserver.kubelet-probes', 256, [1, 2]);

/** The path that lists the TunnelStatus of the nodes, for `drydock status`. */
export const tunnelStatusPath = '/debug/tunnels';

export interface KubeletClientOptions {
  readonly tls: 'mutual' | 'none';
  /** The client for kubelets, if they have a different CA than other servers. Defaults to the platform's. */
  readonly http?: Http;
  /** The node address types in order of preference. Defaults to InternalIP, Hostname, ExternalIP. */
  readonly addressTypes?: readonly string[];
  /** The timeout for the response headers. Defaults to the platform's. */
  readonly timeoutMillis?: number;
  /** Reaches only the nodes that have a tunnel to this server, because the others belong to another cluster. */
  readonly requiresTunnel?: boolean;
}

export interface KubeletRequestOptions {
  /** Cancels the request and its response body. */
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMillis?: number;
  /** Set for a protocol upgrade. Receives the upgraded stream. */
  readonly accept?: (stream: ByteStream) => StreamEvents;
}

/** A node whose agent holds a tunnel open to this server. */
export interface TunnelStatus {
  readonly node: string;
  /** Whether this server cannot reach the kubelet's port, so that all requests use the tunnel. */
  readonly isNeeded: boolean;
}

/**
 * Sends the API server's requests to kubelets. Callers do not see whether a request goes directly or through
 * a tunnel.
 *
 * Invariants
 *   K1  A direct connection is preferred. The tunnel is for nodes behind a firewall or NAT.
 *   K2  A tunnel carries the same TLS session as a direct connection, so the kubelet and this server
 *       authenticate each other.
 */
export class KubeletClient {
  readonly tunnels: Tunnels;
  readonly #platform: Platform;
  readonly #options: KubeletClientOptions;
  /** The addresses whose ports were recently found closed. */
  readonly #closed: TimedCache<true>;

  constructor(platform: Platform, options: KubeletClientOptions, heartbeats?: HeartbeatReceiver) {
    this.tunnels = new Tunnels(platform.clock, heartbeats);
    this.#platform = platform;
    this.#options = options;
    this.#closed = new TimedCache(platform.clock);
  }

  /** Throws ApiError InternalError if the node has not reported its address yet. */
  addressOf(node: Node): Address {
    return kubeletAddress(node, this.#options.addressTypes);
  }

  /** Rejects with NetworkError, or with ApiError InternalError if the kubelet's address is unknown. */
  async request(
    node: Node,
    request: HttpRequest,
    { accept, signal, timeoutMillis = this.#options.timeoutMillis }: KubeletRequestOptions = {},
  ): Promise<HttpResponse> {
    const address = this.addressOf(node);
    const dial = await this.#dialerFor(node.metadata.name, address);
    const options: HttpRequestOptions = {
      tls: this.#options.tls,
      ...(timeoutMillis !== undefined && { timeoutMillis }),
      ...(signal !== undefined && { signal }),
      ...(dial !== undefined && { dial }),
    };
    const { http = this.#platform.network.http } = this.#options;
    return http.request(address, request, options, accept);
  }

  /**
   * Returns the kubelet's response if it has the `expected` status. Otherwise rejects with an ApiError for
   * the client.
   */
  async requestExpecting(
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
    if (response.status !== expected) throw await errorOf(response);
    return response;
  }

  /** Returns the status of those `nodes` that have a tunnel to this server. */
  async tunnelStatus(nodes: readonly Node[]): Promise<readonly TunnelStatus[]> {
    const tunnelled = new Set(this.tunnels.nodes);
    const found: TunnelStatus[] = [];
    await inParallel(nodes, concurrentProbesMax.value, async (node) => {
      const address = knownKubeletAddress(node, this.#options.addressTypes);
      const { name } = node.metadata;
      if (address === undefined || !tunnelled.has(name)) return;
      found.push({ node: name, isNeeded: !(await this.#isOpen(address)) });
    });
    return found;
  }

  /** Returns the tunnel to use, or undefined for a direct connection. */
  async #dialerFor(node: string, address: Address): Promise<Dial | undefined> {
    const tunnel = this.tunnels.to(node);
    if (tunnel === undefined && this.#options.requiresTunnel === true)
      throw new NetworkError('EHOSTUNREACH', `the node ${node} is not connected to this copy of its cluster`);
    return tunnel === undefined || (await this.#isOpen(address)) ? undefined : tunnel;
  }

  /**
   * Probes the port. An open port is probed every time, because a probe is cheap and a hanging request is
   * not.
   */
  async #isOpen(address: Address): Promise<boolean> {
    const key = `${address.host} ${address.port}`;
    if (this.#closed.get(key) === true) return false;
    try {
      const options = { timeoutMillis: probeTimeoutMillis };
      const stream = await this.#platform.network.streams.connect(address, ignoreEvents, options);
      stream.destroy();
      return true;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      this.#closed.set(key, true, closedMillis);
      return false;
    }
  }
}

async function errorOf(response: HttpResponse): Promise<ApiError> {
  const parts: Uint8Array[] = [];
  let length = 0;
  if (response.body instanceof Uint8Array) {
    parts.push(response.body);
  } else {
    for await (const part of response.body) {
      parts.push(part);
      length += part.length;
      if (length >= errorBytesMax) break;
    }
  }
  const text = decodeUtf8(concatBytes(parts).subarray(0, errorBytesMax)).trim();
  return response.status >= 400 && response.status < 500 ? badRequest(text) : internal(text);
}
