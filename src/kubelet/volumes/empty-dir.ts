import type { VolumeKind } from './volume.ts';

/** World-writable, because the pod's containers may run as any user. */
const mode = 0o777;

/**
 * A directory that lives as long as the pod. With medium `Memory` it is on the node's tmpfs and is charged to
 * the writer's memory. `sizeLimit` is not a quota: a pod that exceeds it is evicted
 * (eviction/local-storage.ts).
 */
export const emptyDir: VolumeKind = {
  source: 'emptyDir',
  async prepare({ emptyDir: { medium = '' } = {} }, { platform, directory, memoryDirectory }) {
    const path = medium === 'Memory' ? memoryDirectory : directory;
    if (!(await platform.disk.exists(path))) {
      await platform.disk.makeDirectory(path);
      await platform.files.setAccess(path, { mode });
    }
    return { path, appliesFsGroup: true };
  },
};
