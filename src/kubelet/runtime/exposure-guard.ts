/**
 * Stops the pods of a loopback network that listen on other addresses, where they share their ports with the host and
 * with each other. It has to poll, so `LaunchSpec.exposedPorts` keeps other machines away in the meantime.
 */

import { isLoopback } from '../../base/ip.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ExposedPort, ExposedSocket, ProcessFamily } from '../../platform/processes.ts';
import type { HostPort } from './runtime.ts';

/** A poll takes about 15 ms of CPU time, because the kernel walks its whole table of connections. */
const pollMillis = 1000;
/** A search is repeated after this long even without a change, because it can miss a process that is forking. */
const searchMillisMax = 10_000;

export interface GuardedPod extends ProcessFamily {
  readonly id: string;
  readonly hostPorts: readonly HostPort[];
}

interface GuardedPods {
  /** Returns the running pods that share the host's ports without `hostNetwork`. */
  list(): readonly GuardedPod[];
  /** Kills the pod's containers, and reports `message` in their status. */
  stop(id: string, message: string): Promise<void>;
}

export async function guardExposure(
  { clock, processes }: Platform,
  pods: GuardedPods,
  signal: AbortSignal,
): Promise<void> {
  const { exposedSockets } = processes;
  if (exposedSockets === undefined) return;
  // The sockets and pods of the last search that found nothing.
  let harmless = '';
  while (await clock.sleep(pollMillis, signal)) {
    if (pods.list().length === 0) continue;
    const sockets = await exposedSockets.list();
    const families = signal.aborted ? [] : pods.list();
    const state = JSON.stringify([sockets, families, Math.floor(clock.monotonicMillis() / searchMillisMax)]);
    if (sockets.length === 0 || state === harmless) continue;
    const holders = exposedSockets
      .findHolders(sockets, families)
      .filter(({ family, socket }) => !isRequested(socket, family));
    if (holders.length === 0) harmless = state;
    await Promise.all(
      holders.flatMap(({ family, pid, socket }) => {
        const stopped = pods.stop(family.id, messageOf(socket));
        // A daemon or an exec session is outside the process group of its container.
        return [stopped, Promise.try(() => processes.signalProcess?.(pid, 'KILL'))];
      }),
    );
  }
}

/** Returns the ports on which a pod has asked to be reachable from other machines. */
export function exposedPortsOf(hostPorts: readonly HostPort[]): readonly ExposedPort[] {
  return hostPorts
    .filter(({ hostIP = '' }) => !isLoopback(hostIP))
    .map(({ protocol, hostPort }) => ({ protocol, port: hostPort }));
}

function isRequested({ protocol, port }: ExposedSocket, { hostPorts }: GuardedPod): boolean {
  return exposedPortsOf(hostPorts).some((each) => each.protocol === protocol && each.port === port);
}

function messageOf({ protocol, port }: ExposedSocket): string {
  return (
    `stopped the pod, because it opened ${protocol} port ${port} on the host's own addresses: ` +
    `listen on $POD_IP, set hostPort: ${port} or hostNetwork, or use \`drydock local\` with user namespaces`
  );
}
