/** The changes that device plugins and CDI specs make to a container's configuration. */

import { cleanPath } from '../../base/paths.ts';
import type { Platform } from '../../platform/platform.ts';
import { PluginError } from '../plugins/plugin-client.ts';
import type { ContainerConfig, Device } from '../runtime/runtime.ts';
import type { Allocation } from './messages.ts';

export interface ContainerEdits extends Partial<
  Pick<ContainerConfig, 'environment' | 'mounts' | 'devices' | 'annotations' | 'hooks'>
> {
  readonly groups?: readonly number[];
}

/** The number of entries that are examined in a directory of device nodes. */
const entriesMax = 1024;

/** An edit replaces a variable of the same name, and a mount or device at the same path. */
export function applyEdits(config: ContainerConfig, edits: ContainerEdits): ContainerConfig {
  const groups = new Set([...(config.security?.supplementalGroups ?? []), ...(edits.groups ?? [])]);
  return {
    ...config,
    environment: { ...config.environment, ...edits.environment },
    annotations: { ...config.annotations, ...edits.annotations },
    mounts: mergeByPath(config.mounts, edits.mounts),
    devices: mergeByPath(config.devices, edits.devices),
    hooks: [...(config.hooks ?? []), ...(edits.hooks ?? [])],
    security: { ...config.security, supplementalGroups: [...groups] },
  };
}

/** Returns the mounts, device nodes and annotations of a plugin's response. Rejects with a PluginError or DiskError. */
export async function editsOf(
  platform: Platform,
  { mounts, devices, annotations }: Allocation,
): Promise<ContainerEdits> {
  const nodes = await Promise.all(
    devices.map(checkDevice).map((device) => expandDirectory(platform, device)),
  );
  return { mounts: mounts.map(checkPaths), devices: nodes.flat(), annotations: recordOf(annotations) };
}

/** Older plugins name their CDI devices in annotations. */
export function cdiNamesOf({ cdiDevices, annotations }: Allocation): readonly string[] {
  return [
    ...cdiDevices.map(({ name }) => name),
    ...annotations.flatMap(({ key, value }) => (key.startsWith('cdi.k8s.io/') ? value.split(',') : [])),
  ];
}

export function recordOf(entries: Allocation['envs']): Readonly<Record<string, string>> {
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
}

/** Returns the device with its defaults. Throws a PluginError. */
export function checkDevice(device: Device): Device {
  const { hostPath, permissions } = device;
  if (!/^[rwm]*$/.test(permissions))
    throw new PluginError(
      `invalid permissions ${JSON.stringify(permissions)} for ${hostPath}: expected some of r, w and m`,
    );
  return { ...checkPaths(device), permissions: permissions || 'rwm' };
}

/** Returns a mount or device with a normalized path in the container. Throws a PluginError. */
export function checkPaths<T extends Pick<Device, 'hostPath' | 'containerPath'>>(item: T): T {
  const { hostPath, containerPath } = item;
  const invalid = hostPath.startsWith('/')
    ? [hostPath, containerPath].find((path) => path.includes('\0'))
    : hostPath;
  if (invalid !== undefined)
    throw new PluginError(`invalid path ${JSON.stringify(invalid)}: expected an absolute path`);
  return { ...item, containerPath: cleanPath(containerPath || hostPath) };
}

function mergeByPath<T extends Pick<Device, 'containerPath'>>(
  before: readonly T[] = [],
  added: readonly T[] = [],
): readonly T[] {
  return [...new Map([...before, ...added].map((item) => [item.containerPath, item])).values()];
}

/** As in containerd, a directory such as /dev/snd stands for the device nodes below it. */
async function expandDirectory({ disk, files }: Platform, device: Device): Promise<readonly Device[]> {
  const { hostPath, containerPath } = device;
  if ((await files.describe(hostPath))?.type !== 'directory') return [device];
  const nodes: Device[] = [];
  let entries = 0;
  const directories = [''];
  for (const directory of directories) {
    for (const name of await disk.list(hostPath + directory)) {
      if (++entries > entriesMax)
        throw new PluginError(`the device directory ${hostPath} has more than ${entriesMax} entries`);
      const suffix = `${directory}/${name}`;
      const { type = '' } = (await files.describe(hostPath + suffix, 'shown')) ?? {};
      if (type === 'directory') directories.push(suffix);
      if (type.endsWith('-device'))
        nodes.push({ ...device, hostPath: hostPath + suffix, containerPath: containerPath + suffix });
    }
  }
  return nodes;
}
