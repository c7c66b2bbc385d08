import { bytesOf, podResourcesOf } from '../container/resources.ts';
import { listMountPoints } from '../runtime/isolation/mount-table.ts';
import { canMount, runTool } from './host-tools.ts';
import { VolumeError, type VolumeContext, type VolumeKind } from './volume.ts';

/** World-writable, because the pod's containers may run as any user. */
const mode = 0o777;
const tmpfsMode = 0o1777;

/**
 * A directory that lives as long as the pod. With medium `Memory` it is a tmpfs and is charged to the writer's
 * memory. On disk, `sizeLimit` is not a quota: a pod that exceeds it is evicted (eviction/local-storage.ts).
 */
export const emptyDir: VolumeKind = {
  source: 'emptyDir',
  async prepare({ emptyDir: { medium = '', sizeLimit } = {} }, context) {
    const { platform, directory, memoryDirectory, memoryRisk, newDirectories } = context;
    if (medium === 'Memory' && memoryRisk !== undefined) throw new VolumeError(memoryRisk);
    const path = medium === 'Memory' ? memoryDirectory : directory;
    const create = async (): Promise<void> => {
      await platform.disk.makeDirectory(path);
      await platform.files.setAccess(path, { mode });
      if (medium === 'Memory') await mountTmpfs(context, path, sizeLimit);
      await context.applyFsGroup(path);
    };
    await newDirectories.ensure(path, create);
    return { path };
  },
};

/**
 * Mounts a tmpfs that does not exceed `sizeLimit`, the pod's memory limit and the node's memory. If that is not
 * possible, the volume remains a directory on the node's tmpfs, and eviction enforces `sizeLimit`.
 */
async function mountTmpfs(
  { platform, pod, capacity }: VolumeContext,
  path: string,
  sizeLimit: string | undefined,
): Promise<void> {
  if (!(await canMount(platform.disk))) return;
  const limits = [bytesOf(sizeLimit), podResourcesOf(pod.spec).memoryLimitBytes, bytesOf(capacity['memory'])];
  const size = Math.min(...limits.map((bytes = 0) => (bytes > 0 ? bytes : Infinity)));
  const target = await platform.files.resolve(path);
  if ((await listMountPoints(platform.disk, target)).includes(target))
    return await platform.files.setAccess(target, { mode: tmpfsMode });
  const options = `nosuid,nodev,mode=${tmpfsMode.toString(8)},size=${size}`;
  const mount = (all: string) =>
    runTool(platform, ['mount', '-n', '-t', 'tmpfs', '-o', all, 'tmpfs', target]);
  // Linux has `noswap` since 6.4.
  if ((await mount(`${options},noswap`)) === undefined) return;
  const problem = await mount(options);
  if (problem !== undefined)
    platform.logger.warn('failed to mount tmpfs for emptyDir, using a directory', { path, problem });
}
