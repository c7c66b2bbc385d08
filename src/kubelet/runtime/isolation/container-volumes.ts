import { decodeUtf8 } from '../../../base/bytes.ts';
import { cleanPath } from '../../../base/paths.ts';
import type { Platform } from '../../../platform/platform.ts';
import { readFileIfExists } from '../files.ts';
import { RuntimeError } from '../runtime.ts';
import type { Device, Mount } from '../runtime.ts';
import { toolsPath } from './privileges.ts';
import type { HostVolume, Volume } from './container-spec.ts';
import { writeText } from './host-access.ts';
import type { ContainerPlan } from './isolation.ts';
import { findMountOf, readMountTable } from './mount-table.ts';
import type { HostMount } from './mount-table.ts';

const restrictingFlags = new Set(['ro', 'nosuid', 'nodev', 'noexec']);

/** Returns whether a volume at this path would cover the root, /proc or the tools. */
export function isReservedPath(containerPath: string): boolean {
  const path = cleanPath(containerPath);
  return path === '/' || path === '/proc' || `${path}/`.startsWith(`${toolsPath}/`);
}

/**
 * Returns all volumes of a container in the order in which they are mounted, and writes its network files.
 * `devices` are those that must be bind-mounted, because no OCI runtime creates them.
 */
export async function prepareVolumes(
  platform: Platform,
  plan: ContainerPlan,
  runDirectory: string,
  devices: readonly Device[],
): Promise<readonly Volume[]> {
  const { workDirectory, layers, imageMounts = [], config } = plan;
  const mounts = [
    ...(layers === undefined
      ? [{ hostPath: workDirectory, containerPath: workDirectory, readOnly: false }]
      : []),
    ...(await writeNetworkFiles(platform, plan, runDirectory)),
    ...(config.mounts ?? []),
  ];
  const table = await readMountTable(platform.disk);
  const volumes = [
    ...(await Promise.all(mounts.map((mount) => inspect(platform, table, mount)))),
    ...(await Promise.all(devices.map((device) => inspectDevice(platform, table, device)))),
    ...imageMounts,
  ];
  return volumes
    .map((volume) => ({ ...volume, containerPath: cleanPath(volume.containerPath) }))
    .toSorted((a, b) => a.containerPath.split('/').length - b.containerPath.split('/').length);
}

async function inspectDevice(
  platform: Platform,
  table: readonly HostMount[],
  device: Device,
): Promise<HostVolume> {
  if ((await platform.files.describe(device.hostPath))?.type.endsWith('-device') !== true)
    throw new RuntimeError('StartFailed', `${device.hostPath} is not a device node`);
  return { ...(await inspect(platform, table, { ...device, readOnly: false })), isGrantedDevice: true };
}

async function inspect({ files }: Platform, table: readonly HostMount[], mount: Mount): Promise<HostVolume> {
  const { hostPath, containerPath, readOnly, propagation, identity } = mount;
  const facts = await files.describe(hostPath);
  if (facts === undefined)
    throw new RuntimeError('StartFailed', `cannot mount ${hostPath}: it does not exist`);
  const resolved = await files.resolve(hostPath);
  const source = findMountOf(table, resolved);
  const prefix = resolved.replace(/\/?$/, '/');
  const volume = {
    hostPath: resolved,
    flags: [
      ...(source?.flags.filter((flag) => restrictingFlags.has(flag)) ?? []),
      ...(mount.flags ?? []),
      ...(mount.recursiveReadOnly === true ? ['rro'] : []),
    ],
    deviceSubmounts: table
      .filter(
        ({ path, flags, type }) => path.startsWith(prefix) && !flags.includes('nodev') && type !== 'nsfs',
      )
      .map(({ path }) => path.slice(prefix.length - 1)),
    containerPath,
    readOnly,
    ...(identity !== undefined && { identity }),
    isDirectory: facts.type === 'directory',
  };
  if (propagation === undefined) return volume;
  if (source !== undefined && !source.isShared && !(source.isSlave && propagation === 'HostToContainer')) {
    throw new RuntimeError(
      'StartFailed',
      `cannot mount ${hostPath} with ${propagation} propagation: ${source.path} is not a shared mount; ` +
        `run "mount --make-rshared ${source.path}" on the node`,
    );
  }
  return { ...volume, propagation };
}

/** Writes /etc/hosts, /etc/hostname and /etc/resolv.conf, except those that the pod mounts itself. */
async function writeNetworkFiles(
  { disk, files }: Platform,
  { pod, config, ip }: ContainerPlan,
  runDirectory: string,
): Promise<readonly Mount[]> {
  const { dns, hostname = pod.name } = pod;
  const resolver =
    dns === undefined
      ? decodeUtf8((await readFileIfExists(disk, '/etc/resolv.conf')) ?? new Uint8Array(0))
      : [
          ...(dns.searches.length > 0 ? [`search ${dns.searches.join(' ')}`] : []),
          ...dns.servers.map((server) => `nameserver ${server}`),
          ...(dns.options.length > 0 ? [`options ${dns.options.join(' ')}`] : []),
          '',
        ].join('\n');
  const contents = {
    'resolv.conf': resolver,
    hostname: `${hostname}\n`,
    hosts: `127.0.0.1\tlocalhost\n::1\tlocalhost\n${ip}\t${hostname}\n`,
  };
  const taken = new Set(config.mounts?.map(({ containerPath }) => cleanPath(containerPath)));
  const mounts: Mount[] = [];
  for (const [name, text] of Object.entries(contents)) {
    const [hostPath, containerPath] = [`${runDirectory}/${name}`, `/etc/${name}`];
    if (taken.has(containerPath)) continue;
    await writeText(disk, hostPath, text);
    await files.setAccess(hostPath, { mode: 0o644 });
    mounts.push({ hostPath, containerPath, readOnly: config.security?.readOnlyRoot === true });
  }
  return mounts;
}
