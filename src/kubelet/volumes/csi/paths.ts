/** The paths of CSI volumes. They are those of the upstream kubelet, because some drivers parse them. */

import { sha256Hex } from '../../../api/storage/attachment-name.ts';
import { parentOf } from '../../../platform/durable-directory.ts';
import { DiskError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { uidSegmentOf } from '../../pod/paths.ts';
import { VolumeError } from '../volume.ts';
import type { VolumeUse } from './context.ts';

const pluginDirectory = 'plugins/kubernetes.io/csi';

export function volumeHandleOf({ source, pod, name }: VolumeUse): string {
  return source.volumeHandle ?? `csi-${sha256Hex(pod.metadata.uid + name)}`;
}

export function isBlock({ bound }: VolumeUse): boolean {
  return bound?.volume.spec.volumeMode === 'Block';
}

export function targetPathOf(root: string, use: VolumeUse): string {
  const [name, uid] = [checkSegment(use.name), uidSegmentOf(use.pod)];
  return isBlock(use)
    ? `${root}/${pluginDirectory}/volumeDevices/publish/${name}/${uid}`
    : `${root}/pods/${uid}/volumes/kubernetes.io~csi/${name}/mount`;
}

export function stagingPathOf(root: string, use: VolumeUse): string {
  return isBlock(use)
    ? `${root}/${pluginDirectory}/volumeDevices/staging/${checkSegment(use.name)}`
    : `${root}/${pluginDirectory}/${checkSegment(use.source.driver)}/${sha256Hex(volumeHandleOf(use))}/globalmount`;
}

/** Rejects with a DiskError if the path is still mounted, or is a directory with files. */
export async function removeMountPoint({ disk, files }: Platform, path: string): Promise<void> {
  const found = await files.describe(path, 'shown');
  if (found !== undefined)
    await (found.type === 'directory' ? files.removeDirectory(path) : disk.remove(path));
}

/**
 * Removes the empty parents of a mount point that belong only to its pod or its volume. The removal is durable, because
 * the caller then deletes the only record of the path.
 */
export async function removeParents({ disk, files }: Platform, path: string): Promise<void> {
  let directory = parentOf(path);
  const ownLevels = directory.endsWith('/volumeDevices/staging') ? 0 : path.endsWith('/mount') ? 4 : 1;
  for (let level = 0; level < ownLevels; level++) {
    try {
      await files.removeDirectory(directory);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      if (error.code !== 'ENOENT') break;
    }
    directory = parentOf(directory);
  }
  try {
    await disk.syncDirectory(directory);
  } catch (error) {
    // The removal of another volume of the pod may have taken the directory.
    if (!(error instanceof DiskError && error.code === 'ENOENT')) throw error;
  }
}

function checkSegment(name: string): string {
  if (/^\w[\w.-]*$/.test(name)) return name;
  throw new VolumeError(`invalid name ${JSON.stringify(name)}: expected a DNS subdomain`);
}
