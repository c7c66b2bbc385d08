import { tunnelPath, tunnelProtocol } from '../../apiserver/kubelets/tunnels.ts';
import { deferred } from '../../base/deferred.ts';
import { emptyBytes } from '../../base/bytes.ts';
import { Backoff } from '../../client/backoff.ts';
import { runContained } from '../../platform/containment.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { Relay } from '../../proxy/relay.ts';
import { Yamux } from '../../streaming/yamux.ts';
import { formatAddress } from '../address.ts';

/** How often the list of API servers is checked for changes. */
const pollMillis = 5_000;
const backoffLimits = { baseMillis: 1_000, maxMillis: 30_000 };
/** The timeout for connecting to the kubelet, which runs in this process. */
const connectMillis = 5_000;

export interface TunnelOptions {
  /** Returns the currently known API servers. */
  readonly servers: () => readonly Address[];
  /** The address of this node's kubelet, which is the only destination of the tunnels. */
  readonly kubelet: Address;
}

/**
 * Maintains a tunnel to each API server, through which the server can reach the kubelet if a firewall or NAT
 * blocks direct connections. The tunnel carries TLS end to end, so the kubelet authenticates and authorizes
 * it like any other connection.
 */
export async function maintainTunnels(
  platform: Platform,
  { servers, kubelet }: TunnelOptions,
  signal: AbortSignal,
): Promise<void> {
  const tunnels = new Map<string, AbortController>();
  while (!signal.aborted) {
    const known = new Map(servers().map((server) => [formatAddress(server), server]));
    for (const [name, tunnel] of tunnels) {
      if (known.has(name)) continue;
      tunnel.abort();
      tunnels.delete(name);
    }
    for (const [name, server] of known) {
      if (tunnels.has(name)) continue;
      const stop = new AbortController();
      tunnels.set(name, stop);
      void runContained(
        platform,
        'tunnel',
        (each) => maintainTunnel(platform, server, kubelet, each),
        stop.signal,
      );
    }
    await platform.clock.sleep(pollMillis, signal);
  }
  for (const tunnel of tunnels.values()) tunnel.abort();
}

/** Maintains the tunnel to one server, and reconnects with backoff. */
async function maintainTunnel(
  platform: Platform,
  server: Address,
  kubelet: Address,
  signal: AbortSignal,
): Promise<void> {
  const { clock, logger, random } = platform;
  const retryDelay = new Backoff(random, backoffLimits);
  const name = formatAddress(server);
  let lastProblem = '';
  while (!signal.aborted) {
    const problem = await serveTunnel(platform, server, kubelet, signal, () => {
      retryDelay.reset();
      lastProblem = '';
      logger.info('opened a tunnel to an API server', { server: name });
    });
    if (signal.aborted) return;
    // Logs each problem only once, because a server may be down for days.
    if (problem !== lastProblem)
      logger.warn('tunnel to an API server is down, retrying', { server: name, problem });
    lastProblem = problem;
    await clock.sleep(retryDelay.nextMillis(), signal);
  }
}

/** Opens a tunnel and serves it. Resolves with the reason why it closed or failed to open. */
async function serveTunnel(
  platform: Platform,
  server: Address,
  kubelet: Address,
  signal: AbortSignal,
  opened: () => void,
): Promise<string> {
  const { clock, network } = platform;
  const headers = { connection: 'Upgrade', upgrade: tunnelProtocol };
  const request = { method: 'GET', path: tunnelPath, headers, body: emptyBytes };
  const closed = deferred<string>();
  let close = (): void => {};
  try {
    const { status } = await network.http.request(server, request, { tls: 'mutual', signal }, (stream) => {
      const tunnel = new Yamux(stream, 'client', clock, {
        opened: (incoming) => {
          const relay = new Relay(platform, incoming);
          void relay.connect([{ ip: kubelet.host, port: kubelet.port }], connectMillis);
          return relay.clientEvents;
        },
        closed: (reason) => closed.resolve(reason),
      });
      close = () => tunnel.close();
      signal.addEventListener('abort', close);
      return tunnel;
    });
    if (status !== 101) return `unexpected status ${status}: the server may be older than this agent`;
    opened();
    return await closed.promise;
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return error.message;
  } finally {
    signal.removeEventListener('abort', close);
  }
}
