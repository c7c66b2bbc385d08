/** Decides whether a pod's volumes allow a copy of it on another node. A type that is not known here does not. */

import { allContainers } from '../../api/pods/all-containers.ts';
import type { PodSpec } from '../../api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../api/types/storage.ts';
import type { Volume } from '../../api/types/volumes.ts';

/** The volume types of which each pod has its own instance. */
const ownVolumes = ['configMap', 'downwardAPI', 'emptyDir', 'ephemeral', 'image', 'projected', 'secret'];

export interface VolumeSources {
  readonly claimOf: (name: string) => PersistentVolumeClaim | undefined;
  readonly volumeOf: (name: string) => PersistentVolume | undefined;
}

export interface VolumeRules extends VolumeSources {
  /** Whether the workload runs several pods anyway, so that its program must tolerate other writers. */
  readonly hasSeveralPods: boolean;
  /** Whether the user accepts another writer, and another node's directory. */
  readonly acceptsRisks: boolean;
}

/** What a copy of the pod would find in a volume. */
type Access = 'harmless' | 'second-writer' | 'other-directory' | 'exclusive';

export function allowsExtraPod(spec: PodSpec, rules: VolumeRules): boolean {
  return ((spec.volumes ?? []) as readonly Volume[]).every((volume) => {
    const access = accessTo(volume, rules);
    if (access === 'harmless' || access === 'exclusive') return access === 'harmless';
    if (rules.acceptsRisks) return true;
    return access === 'second-writer' && (rules.hasSeveralPods || isMountedReadOnly(spec, volume));
  });
}

export function hasExclusiveVolume(spec: PodSpec, sources: VolumeSources): boolean {
  return ((spec.volumes ?? []) as readonly Volume[]).some(
    (volume) => accessTo(volume, sources) === 'exclusive',
  );
}

function accessTo(volume: Volume, { claimOf, volumeOf }: VolumeSources): Access {
  if (ownVolumes.some((type) => type in volume)) return 'harmless';
  if (volume.hostPath !== undefined) return 'other-directory';
  const inline = volume.nfs ?? volume.csi;
  if (inline !== undefined) return inline.readOnly === true ? 'harmless' : 'second-writer';
  if (volume.persistentVolumeClaim === undefined) return 'exclusive';
  const { claimName, readOnly } = volume.persistentVolumeClaim;
  const { accessModes, volumeName = '' } = claimOf(claimName)?.spec ?? {};
  if (accessModes?.every((mode) => mode === 'ReadWriteMany' || mode === 'ReadOnlyMany') !== true)
    return 'exclusive';
  // Access modes are only declared: a node's directory can have ReadWriteMany, and ReadOnlyMany prevents no write.
  const { nfs, csi } = volumeOf(volumeName)?.spec ?? {};
  const shared = nfs ?? csi;
  if (volumeName !== '' && shared === undefined) return 'other-directory';
  return readOnly === true || shared?.readOnly === true ? 'harmless' : 'second-writer';
}

function isMountedReadOnly(spec: PodSpec, { name }: Volume): boolean {
  const mounts = allContainers(spec).flatMap(({ volumeMounts = [] }) =>
    volumeMounts.filter((mount) => mount.name === name),
  );
  // A block device has no mounts.
  return mounts.length > 0 && mounts.every(({ readOnly }) => readOnly === true);
}
