import { mustParseQuantity, quantityValue } from '../../api/formats/quantity.ts';
import { allContainers } from '../../api/pods/all-containers.ts';
import { localPathProvisioner, provisionedByAnnotation, usedAnnotation } from '../../api/storage/binding.ts';
import type { PersistentVolume } from '../../api/types/storage.ts';
import type { Volume } from '../../api/types/volumes.ts';
import { prepareHostPath } from './host-path.ts';
import { createLocalPath } from './local-path.ts';
import { requireCsi, VolumeError } from './volume.ts';
import type { VolumeContent, VolumeKind, VolumeContext } from './volume.ts';

/** The persistent volume that a claim is bound to. */
export const persistentVolumeClaim: VolumeKind = {
  source: 'persistentVolumeClaim',
  prepare({ persistentVolumeClaim: { claimName, readOnly = false } = { claimName: '' } }, context) {
    return resolveClaim(claimName, readOnly, context);
  },
};

/**
 * Resolves a claim to its volume's path. Rejects with a VolumeError until the claim is bound to a volume on
 * this node.
 */
export async function resolveClaim(
  claimName: string,
  readOnly: boolean,
  context: VolumeContext,
): Promise<VolumeContent> {
  const { objects, pod, nfsMounts, directory } = context;
  const claim = await objects.claim(claimName);
  if (claim === undefined) throw new VolumeError(`persistentvolumeclaim "${claimName}" not found`);
  const { volumeName = '', volumeMode } = claim.spec;
  if (claim.status?.phase !== 'Bound' || volumeName === '')
    throw new VolumeError(`PVC ${claim.metadata.namespace ?? ''}/${claimName} is not bound`);
  const volume = await objects.persistentVolume(volumeName);
  if (volume === undefined) throw new VolumeError(`persistentvolume "${volumeName}" not found`);
  const { claimRef, csi, local, nfs, mountOptions = [] } = volume.spec;
  if (claimRef?.uid !== claim.metadata.uid)
    throw new VolumeError(`persistentvolume "${volumeName}" belongs to another claim`);
  checkVolumeMode(context, volumeMode);
  if (csi !== undefined) {
    // A pod can list a claim twice, but the driver publishes it once.
    const isWritten =
      !readOnly ||
      ((pod.spec.volumes ?? []) as readonly Volume[]).some(
        ({ persistentVolumeClaim: other }) => other?.claimName === claimName && other.readOnly !== true,
      );
    const request = { name: volumeName, source: csi, readOnly: !isWritten || csi.readOnly === true };
    const content = await requireCsi(context).publish({ ...request, bound: { claim, volume } });
    return readOnly && 'path' in content ? { ...content, readOnly } : content;
  }
  if (volumeMode === 'Block') {
    if (local === undefined)
      throw new VolumeError(`PVC ${claimName} has volumeMode Block, which needs a csi or local volume`);
    return { path: await prepareHostPath(context, { path: local.path, type: 'BlockDevice' }), readOnly };
  }
  if (nfs !== undefined) {
    const share = { ...nfs, readOnly: readOnly || nfs.readOnly === true };
    return { ...(await nfsMounts.mount(share, mountOptions, directory)), volumeName };
  }
  return await prepareOnNode(volume, readOnly || mountOptions.includes('ro'), context);
}

/** Prepares a `local` or `hostPath` volume. Its directory is created at most once. */
async function prepareOnNode(
  { metadata, spec: { local, hostPath, capacity } }: PersistentVolume,
  readOnly: boolean,
  context: VolumeContext,
): Promise<VolumeContent> {
  const { platform, usedDirectories, history } = context;
  const { name: volumeName, uid = '', annotations = {} } = metadata;
  const isProvisioned = annotations[provisionedByAnnotation] === localPathProvisioner;
  const type = isProvisioned ? 'DirectoryOrCreate' : 'Directory';
  const source = local === undefined ? hostPath : { path: local.path, type };
  if (source === undefined)
    throw new VolumeError(
      `persistentvolume "${volumeName}" has an unsupported type: use csi, nfs, local or hostPath`,
    );
  const { path } = source;
  const recorded = { path, owner: uid };
  await usedDirectories.check(recorded, annotations[usedAnnotation] === 'true');
  if (isProvisioned && source.type === 'DirectoryOrCreate') {
    if (!(await platform.disk.exists(path))) await usedDirectories.checkParent(path);
    // A container can give its empty volume a mode that `createLocalPath` would replace.
    if (history !== 'mounted') await createLocalPath(platform, path);
    await usedDirectories.recordParent(path);
  }
  await prepareHostPath(context, source);
  await usedDirectories.record(recorded);
  // Any other hostPath volume holds the node's own files, whose owners a pod must not change.
  const appliesFsGroup = isProvisioned || local !== undefined;
  const size = appliesFsGroup && !readOnly ? capacity?.['storage'] : undefined;
  const claimedBytes = size === undefined ? undefined : quantityValue(mustParseQuantity(size));
  return { path, readOnly, appliesFsGroup, volumeName, recorded, claimedBytes };
}

function checkVolumeMode({ pod, name }: VolumeContext, mode = 'Filesystem'): void {
  const field = mode === 'Block' ? 'volumeMounts' : 'volumeDevices';
  if (allContainers(pod.spec).some((container) => container[field]?.some((each) => each.name === name)))
    throw new VolumeError(`volume ${name} has volumeMode ${mode}, but is specified in ${field}`);
}
