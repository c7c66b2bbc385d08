/** Finds the containers and claims that the application does not use, so that a fault of them tests nothing. */

import { nodePathOf, selectedNodeAnnotation } from '../../../src/api/storage/binding.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { persistentVolumeClaims, persistentVolumes, pods } from '../../../src/client/resources.ts';
import { selectsPod } from '../../cluster/admin/pod-selection.ts';
import { isKind } from '../../cluster/cluster-state.ts';
import { dataEntriesOf } from '../../scenario/workloads/data-workloads.ts';
import { containerNameOf } from '../data/container-exec.ts';
import { findFirstProcesses } from '../faults/container-processes.ts';
import { runOn } from '../faults/fault-host.ts';
import type { LiveAccess } from '../live-access.ts';
import { embedFile } from '../../../src/embed/embed-file.ts';

/**
 * Prints `idle` unless the process `$1` or a descendant has a socket besides its standard streams, or has had a child that
 * ended (field `cminflt`). Such a child may have had a short connection, which one inspection would find only at random.
 */
export const idleScript = embedFile(import.meta, 'is-idle.sh');

/** Prints a file below the directory `$1`, or an error if that is gone. */
export const firstFileScript = `find "$1"/ ! -type d 2>&1 | head -n 1`;

/** Returns the idle sidecars, as POD/CONTAINER. A pod whose containers are all idle has none. */
export async function findIdleContainers(live: LiveAccess): Promise<ReadonlySet<string>> {
  const idle = new Set<string>();
  for (const pod of live.bus.state.list(pods)) {
    const { nodeName, containers } = pod.spec;
    if (nodeName === undefined || containers.length < 2) continue;
    const host = live.cluster.machineOf({ name: nodeName });
    const names: string[] = [];
    for (const [name, pid] of await findFirstProcesses(live, nodeName, pod.metadata.uid)) {
      if (hasClient(live, pod, name) || mountsClaim(pod, name)) continue;
      if (await runOn(host, 'inspect a container', idleScript, { args: [String(pid)] })) names.push(name);
    }
    if (names.length < containers.length) for (const name of names) idle.add(`${pod.metadata.name}/${name}`);
  }
  return idle;
}

/** Returns those of the claims, by UID, whose volumes have no file. */
export async function findEmptyClaims(
  { bus, cluster }: LiveAccess,
  uids: ReadonlySet<string>,
): Promise<ReadonlySet<string>> {
  const empty = new Set<string>();
  for (const uid of uids) {
    const claim = bus.state.byUid(uid);
    if (claim === undefined || !isKind(claim, persistentVolumeClaims)) continue;
    const volume = bus.state.get(persistentVolumes, undefined, claim.spec.volumeName ?? '');
    const [name, path] = [
      volume?.metadata.annotations?.[selectedNodeAnnotation],
      volume && nodePathOf(volume),
    ];
    if (name === undefined || path === undefined) continue;
    const file = await runOn(cluster.machineOf({ name }), 'list a volume', firstFileScript, { args: [path] });
    if (file === '') empty.add(uid);
  }
  return empty;
}

function hasClient({ scenario }: LiveAccess, pod: Pod, name: string): boolean {
  return dataEntriesOf(scenario.workload).some(
    ({ place: { container, ...selector } }) =>
      selectsPod(selector, pod) && name === containerNameOf(pod, container),
  );
}

function mountsClaim({ spec }: Pod, name: string): boolean {
  const mounts = spec.containers.find((one) => one.name === name)?.volumeMounts ?? [];
  return (spec.volumes ?? []).some(
    (volume) =>
      (volume['persistentVolumeClaim'] ?? volume['ephemeral']) !== undefined &&
      mounts.some((one) => one.name === volume.name),
  );
}
