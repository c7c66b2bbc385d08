import { ignoreEvents, tunnelPath, tunnelProtocol } from '../../apiserver/kubelets/tunnels.ts';
import { emptyBytes } from '../../base/bytes.ts';
import { Backoff } from '../../client/backoff.ts';
import { AddressBlock } from '../../kubelet/network/address-block.ts';
import { parseIpAddress, parsePort } from '../../linux/command-values.ts';
import { runContained } from '../../platform/containment.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ByteStream, StreamEvents } from '../../platform/streams.ts';
import { Relay } from '../../proxy/relay.ts';
import { heartbeatMillis, heartbeatsHeader, heartbeatsVersion } from '../../streaming/tunnel-heartbeats.ts';
import { acceptTarget, replyToTarget, tunnelTargetsHeader } from '../../streaming/tunnel-target.ts';
import { Yamux } from '../../streaming/yamux.ts';
import { formatAddress } from '../address.ts';
import { startHeartbeats } from './heartbeats.ts';
import { hasAddress } from './known-servers.ts';

/** How often the list of API servers is checked for changes. */
const pollMillis = 1_000;
/** The limit is short, because a suspect node stays suspect until it has a tunnel again. */
/** A server waits for `reconnectMillis` (suspicion/node-records.ts) before it takes a missing tunnel for silence. */
const backoffLimits = { baseMillis: 1_000, maxMillis: 2_000 };
/** The reason with which the tunnels are aborted when the agent stops. */
const plannedStop = 'the agent is stopping';
/** The timeout for connecting to the kubelet or to a pod, which both run on this host. */
const connectMillis = 5_000;

export interface TunnelOptions {
  /** Returns the currently known API servers. */
  readonly servers: () => readonly Address[];
  /** Returns the servers that were known until recently. They get tunnels too, but may have been removed. */
  readonly absentServers?: () => readonly Address[];
  /** The address of this node's kubelet. */
  readonly kubelet: Address;
  /**
   * Returns the node's pod CIDR, whose pods are the only other destinations. Absent if pods use loopback
   * addresses, because those also reach the host's own services.
   */
  readonly podCidr?: (() => string) | undefined;
  /** If absent, the agent sends no heartbeats, and its node never becomes suspect. */
  readonly heartbeats?: HeartbeatOptions | undefined;
}

interface HeartbeatOptions {
  /** While this returns true, a suspect node stays suspect. Defaults to false. */
  isStarting?(): boolean;
  /** Called when `reporter`, which has a quorum, has lost the server at `address` (`HOST:PORT`). */
  serverLost(address: string, reporter: Address): void;
}

/**
 * Maintains a tunnel to each API server, through which the server can reach the kubelet if a firewall or NAT
 * blocks direct connections, and this node's pods. The tunnel carries TLS end to end, so the kubelet
 * authenticates and authorizes it like any other connection.
 */
export async function maintainTunnels(
  platform: Platform,
  options: TunnelOptions,
  signal: AbortSignal,
): Promise<void> {
  const tunnels = new Map<string, AbortController>();
  while (!signal.aborted) {
    const servers = [...options.servers(), ...(options.absentServers?.() ?? [])];
    const known = new Map(servers.map((server) => [formatAddress(server), server]));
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
        (each) => maintainTunnel(platform, server, options, each),
        stop.signal,
      );
    }
    await platform.clock.sleep(pollMillis, signal);
  }
  for (const tunnel of tunnels.values()) tunnel.abort(plannedStop);
}

/** Maintains the tunnel to one server, and reconnects with backoff. */
async function maintainTunnel(
  platform: Platform,
  server: Address,
  options: TunnelOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock, logger, random } = platform;
  const retryDelay = new Backoff(random, backoffLimits);
  const name = formatAddress(server);
  let lastProblem = '';
  while (!signal.aborted) {
    const problem = await serveTunnel(platform, server, options, signal, () => {
      retryDelay.reset();
      platform.lastingErrors?.clear('tunnel', name);
      lastProblem = '';
      logger.info('opened a tunnel to an API server', { server: name });
    });
    if (signal.aborted) break;
    if (!hasAddress(options.servers(), server)) platform.lastingErrors?.clear('tunnel', name);
    else
      platform.lastingErrors?.publish({
        component: 'tunnel',
        object: name,
        cause: problem,
        remedy: 'start that server, and allow this node to reach its port',
      });
    // Logs each problem only once, because a server may be down for days.
    if (problem !== lastProblem)
      logger.warn('tunnel to an API server is down, retrying', { server: name, problem });
    lastProblem = problem;
    await clock.sleep(retryDelay.nextMillis(), signal);
  }
  platform.lastingErrors?.clear('tunnel', name);
}

/** Relays a stream to the pod at `target`, or to the kubelet if it is undefined. */
function relayTo(
  platform: Platform,
  { kubelet, podCidr }: TunnelOptions,
  incoming: ByteStream,
  target: Address | undefined,
): StreamEvents {
  const relay = new Relay(platform, incoming);
  if (target === undefined) {
    void relay.connect([{ ip: kubelet.host, port: kubelet.port }], connectMillis);
    return relay.clientEvents;
  }
  // Only the parsed address is used, so a DNS name is never resolved.
  const [ip, port] = [parseIpAddress(target.host), parsePort(target.port)];
  if (
    ip === undefined ||
    port === undefined ||
    podCidr === undefined ||
    !new AddressBlock(podCidr()).isPod(ip)
  ) {
    replyToTarget(incoming, `${formatAddress(target)} is not the address of a pod on this node`);
    incoming.destroy();
    return ignoreEvents;
  }
  void relay.connect([{ ip, port }], connectMillis, (error) => replyToTarget(incoming, error?.message));
  return relay.clientEvents;
}

/** Opens a tunnel and serves it. Resolves with the reason why it closed or failed to open. */
async function serveTunnel(
  platform: Platform,
  server: Address,
  options: TunnelOptions,
  signal: AbortSignal,
  opened: () => void,
): Promise<string> {
  const { clock, network } = platform;
  const headers = {
    connection: 'Upgrade',
    upgrade: tunnelProtocol,
    ...(options.podCidr !== undefined && { [tunnelTargetsHeader.name]: tunnelTargetsHeader.value }),
    ...(options.heartbeats !== undefined && { [heartbeatsHeader]: heartbeatsVersion }),
  };
  const request = { method: 'GET', path: tunnelPath, headers, body: emptyBytes };
  const closed = Promise.withResolvers<string>();
  let tunnel: Yamux | undefined;
  let announceStop: (() => void) | undefined;
  const close = (): void => {
    if (signal.reason === plannedStop) announceStop?.();
    tunnel?.close();
  };
  // It is added before the request's own listener, which would close the connection first.
  signal.addEventListener('abort', close);
  try {
    const response = await network.http.request(server, request, { tls: 'mutual', signal }, (stream) => {
      tunnel = new Yamux(stream, 'client', clock, {
        opened: (incoming) =>
          acceptTarget(incoming, (target) => relayTo(platform, options, incoming, target)),
        closed: (reason) => closed.resolve(reason),
      });
      return tunnel;
    });
    const { status } = response;
    if (status !== 101) return `unexpected status ${status}: the server may be older than this agent`;
    opened();
    const intervalMillis = options.heartbeats === undefined ? 0 : Number(response.headers[heartbeatsHeader]);
    if (tunnel !== undefined && intervalMillis >= heartbeatMillis && !signal.aborted)
      announceStop = startHeartbeats(clock, tunnel, intervalMillis, {
        isStarting: () => options.heartbeats?.isStarting?.() === true,
        serverLost: (address) => options.heartbeats?.serverLost(address, server),
      });
    return await closed.promise;
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return error.message;
  } finally {
    signal.removeEventListener('abort', close);
  }
}
