import { dumpedKinds, type ClusterDump } from '../../sim/manifests/dumps/cluster-dump.ts';
import type { PersistentVolume } from '../../src/api/types/storage.ts';

export function dumpCommand(names: readonly string[] = [...Object.values(dumpedKinds), 'hpa']): string {
  return `kubectl get ${names.join(',')} -A -o json`;
}

/** Returns a warning for each missing kind that no pod refers to. The reader of dumps reports the others. */
export function missingKindWarnings(dump: ClusterDump): readonly string[] {
  const hasCsiVolumes = dump.list<PersistentVolume>('PersistentVolume').some(({ spec }) => spec.csi);
  const effects: readonly (readonly [keyof typeof dumpedKinds, string])[] = [
    ['Pod', 'the nodes run only their DaemonSets'],
    ['PodDisruptionBudget', 'no budget is checked'],
    ['Service', 'the default spreading of pods considers only their owners'],
    ...(hasCsiVolumes ? ([['CSINode', 'nodes can attach any number of volumes']] as const) : []),
  ];
  return effects
    .filter(([kind]) => !dump.kinds.has(kind))
    .map(
      ([kind, effect]) =>
        `the dump has no ${kind}s, so ${effect}. If the cluster has any, add the output of ${dumpCommand([dumpedKinds[kind]])}`,
    );
}
