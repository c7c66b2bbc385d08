/**
 * The mount tables of a container, in the format of fstab(5), so that one `mount` process makes many mounts.
 *
 * Invariants:
 * - M1: Mount options contain no path from outside. Overlay layers are numbered links in the run directory,
 *   so the options of 127 layers take 400 bytes, and a comma or colon in a path has no effect.
 * - M2: Before `pivot_root`, no mount target depends on the content of the image. Volumes wait in the stage.
 * - M3: No mount is shared with the host, except Bidirectional volumes.
 * - M4: Without an OCI runtime there is no devices controller. So every mount of an unprivileged container that
 *   has, or can get, a device other than the standard and the granted ones is `nodev`.
 */

import { cgroupRoot } from './cgroups.ts';
import { isFileVolume, maskFile, stagePath } from './container-spec.ts';
import { toolsPath } from './privileges.ts';
import type { ContainerSpec, HostVolume, Volume } from './container-spec.ts';
import { devices } from './isolation-base.ts';
import type { ImageMount } from './isolation.ts';

export interface MountTables {
  /** The targets of the links `layers/0`, `layers/1`, ... The system table is mounted from that directory. */
  readonly layerLinks: readonly string[];
  /** The root, the kernel's file systems and the staged volumes. */
  readonly system: string;
  /** Bind mounts of the standard devices, and the names in /dev of those that need a mount point. */
  readonly devices: { readonly names: readonly string[]; readonly table: string };
  /**
   * The tables that bind the staged volumes to their final paths after `pivot_root`. Files come last, because
   * they contain no mounts.
   */
  readonly directories: string;
  readonly files: string;
}

export const restricted = ['nosuid', 'nodev', 'noexec'];
export const propagationOptions = { None: 'rprivate', HostToContainer: 'rslave', Bidirectional: 'rshared' };

export function buildMountTables(spec: ContainerSpec): MountTables {
  const { layerLinks, lowerOption } = numberLayers(spec);
  const system = [
    ...rootEntries(spec, lowerOption, spec.isPrivileged ? [] : ['nodev']),
    ...stageEntries(spec, lowerOption),
    ...deviceEntries(spec),
    ...kernelEntries(spec),
    ...cgroupEntries(spec),
  ];
  const places = (isFile: boolean): string =>
    spec.volumes.map((volume, i) => (isFileVolume(volume) === isFile ? placeEntry(volume, i) : '')).join('');
  return {
    layerLinks,
    system: system.join(''),
    devices: hostDeviceMounts(spec),
    directories: places(false),
    files: places(true),
  };
}

/** Returns the mounts that an OCI bundle refers to: the root and the image volumes. */
export function buildBundleMountTable(spec: ContainerSpec): Pick<MountTables, 'layerLinks' | 'system'> {
  const { layerLinks, lowerOption } = numberLayers(spec);
  const volumes = spec.volumes.map((volume, i) =>
    'layers' in volume ? imageEntry(spec, volume, imageVolumeMountPoint(spec, i), lowerOption) : '',
  );
  return { layerLinks, system: [...rootEntries(spec, lowerOption, []), ...volumes].join('') };
}

/** Returns where an image volume of an OCI bundle is mounted: beside the root, on the same private mount. */
export function imageVolumeMountPoint({ root }: ContainerSpec, index: number): string {
  return `${root}.volumes/${index}`;
}

/** Returns whether invariant M4 requires adding `nodev` to a volume. */
export function needsNodev(
  { isPrivileged }: ContainerSpec,
  { hostPath, flags, isGrantedDevice = false }: HostVolume,
): boolean {
  const isStandardDevice = Object.keys(devices).some((name) => hostPath === `/dev/${name}`);
  return !isPrivileged && !isStandardDevice && !isGrantedDevice && !flags.includes('nodev');
}

type LowerOption = (layers: readonly string[]) => readonly string[];

function numberLayers(spec: ContainerSpec): { layerLinks: readonly string[]; lowerOption: LowerOption } {
  const layerLinks: string[] = [];
  const lowerOption: LowerOption = (layers) => {
    // overlayfs rejects a directory that occurs twice. The upper occurrence hides the lower one anyway.
    const numbers = [...new Set(layers)].map((layer) => layerLinks.push(layer) - 1);
    const canUseTrusted = spec.base.ids.isInitial && !spec.privileges.hasUserNamespace;
    return [`lowerdir=${numbers.join(':')}`, ...(canUseTrusted ? [] : ['userxattr'])];
  };
  return { layerLinks, lowerOption };
}

function imageEntry(
  { base }: ContainerSpec,
  volume: ImageMount,
  target: string,
  lowerOption: LowerOption,
): string {
  const options = ['ro', 'nosuid', 'nodev', 'X-mount.mkdir'];
  if (volume.layers.length === 0) return entry('tmpfs', target, 'tmpfs', ...options, 'mode=755');
  // An overlay without an upper directory needs at least two lower ones.
  const lower = lowerOption([...volume.layers, base.emptyLayer]);
  return entry('overlay', target, 'overlay', ...options, ...lower);
}

function rootEntries(
  spec: ContainerSpec,
  lowerOption: LowerOption,
  flags: readonly string[],
): readonly string[] {
  const { base, root, layers, hostImage } = spec;
  const overlay = (target: string, lower: readonly string[], upper: string, ...options: string[]): string =>
    entry(
      target === root ? spec.rootSource : 'overlay',
      target,
      'overlay',
      ...flags,
      ...options,
      ...lowerOption(lower),
      `upperdir=../${upper}`,
      `workdir=../${upper}.work`,
    );
  return [
    overlay(root, [...(layers ?? [base.hostLayer]), base.bottomLayer], 'up'),
    ...(hostImage?.directories ?? []).map(({ path, isCopyOnWrite }, i) =>
      isCopyOnWrite
        ? overlay(`${root}${path}`, [path], `host/${i}`, 'X-mount.mkdir')
        : entry(path, `${root}${path}`, 'none', 'rbind', 'rprivate', 'X-mount.mkdir'),
    ),
    // A masked directory is writable, so that a volume can have its mount point there.
    ...(hostImage?.masks ?? []).map(({ path, isDirectory }) =>
      isDirectory
        ? entry('mask', `${root}${path}`, 'tmpfs', ...restricted, 'mode=755', 'size=1m', 'X-mount.mkdir')
        : bind(`${spec.runDirectory}/${maskFile}`, `${root}${path}`),
    ),
  ];
}

/** Returns the options of /dev/pts. Group 5 is tty. */
export function terminalOptions({ privileges }: ContainerSpec): readonly string[] {
  return ['newinstance', 'ptmxmode=0666', 'mode=0620', ...(privileges.hasOneUser ? [] : ['gid=5'])];
}

function deviceEntries(spec: ContainerSpec): readonly string[] {
  const { base, root, pod, shares } = spec;
  const shm = shares.ipc ? '/dev/shm' : pod?.shmDirectory;
  return [
    filesystem(spec, '/dev', 'tmpfs', 'nosuid', 'strictatime', 'mode=755', 'size=65536k'),
    filesystem(spec, '/dev/pts', 'devpts', 'nosuid', 'noexec', ...terminalOptions(spec), 'X-mount.mkdir'),
    shm === undefined
      ? entry('shm', `${root}/dev/shm`, 'tmpfs', ...restricted, 'mode=1777', 'size=65536k', 'X-mount.mkdir')
      : entry(
          shm,
          `${root}/dev/shm`,
          'none',
          'rbind',
          'rprivate',
          ...(shares.ipc && pod !== undefined ? ['nosuid', 'nodev'] : []),
          'X-mount.mkdir',
        ),
    // Only the user namespace that owns an IPC namespace can mount its queues.
    base.hasMessageQueues && (pod !== undefined || !shares.ipc)
      ? filesystem(spec, '/dev/mqueue', 'mqueue', ...restricted, 'X-mount.mkdir')
      : '',
  ];
}

function hostDeviceMounts(spec: ContainerSpec): MountTables['devices'] {
  const { base, root, privileges } = spec;
  const isFromHost = base.deviceNodes === undefined || privileges.hasUserNamespace;
  // A device that is mounted on itself stays usable when /dev becomes `nodev`.
  const mounted = isFromHost || (spec.canCreateDevices && !spec.isPrivileged) ? Object.keys(devices) : [];
  return {
    names: isFromHost ? mounted : [],
    table: mounted
      .map((name) => bind(`${isFromHost ? '' : root}/dev/${name}`, `${root}/dev/${name}`))
      .join(''),
  };
}

function kernelEntries(spec: ContainerSpec): readonly string[] {
  const { base, root, shares, privileges, isPrivileged } = spec;
  const proc = entry('proc', `${root}/proc`, 'proc', ...restricted);
  if (privileges.hasUserNamespace) {
    // A user namespace cannot mount these for the host's namespaces. It has no privileges in them either.
    const bindTree = (path: string): string => entry(path, `${root}${path}`, 'none', 'rbind', 'rprivate');
    return [shares.pid ? bindTree('/proc') : proc, bindTree('/sys')];
  }
  // A new sysfs shows the interfaces of the pod's network namespace. All containers of the pod share its
  // superblock, so only a bind mount of it is read-only.
  const staged = `${root}${stagePath}/sys`;
  const sys = [
    entry(sourceName(spec, '/sys', 'sysfs'), staged, 'sysfs', ...restricted),
    bind(staged, `${root}/sys`, ...restricted, isPrivileged ? 'rw' : 'ro'),
  ];
  if (isPrivileged) return [proc, ...sys];
  return [
    proc,
    ...sys,
    ...base.readOnlyPaths.map((path) => bind(`${root}${path}`, `${root}${path}`, 'ro', ...restricted)),
    ...base.maskedPaths.map(({ path, isDirectory }) =>
      isDirectory ? filesystem(spec, path, 'tmpfs', 'ro') : bind('/dev/null', `${root}${path}`, 'ro'),
    ),
  ];
}

function cgroupEntries(spec: ContainerSpec): readonly string[] {
  const { root, cgroup, isPrivileged } = spec;
  if (cgroup === undefined) return [];
  const target = `${root}${cgroupRoot}`;
  const options = [...restricted, isPrivileged ? 'rw' : 'ro'];
  // Mounting cgroup2 again could change the options of the host's hierarchy, so it is bind-mounted too. A
  // privileged container has no cgroup namespace and sees all of it, as with containerd.
  if (cgroup.isUnified && isPrivileged) return [bind(cgroupRoot, target, ...options)];
  return [
    cgroup.isUnified ? '' : filesystem(spec, cgroupRoot, 'tmpfs', ...restricted, 'mode=755'),
    ...cgroup.views.map(({ source, name }) => bind(source, `${target}/${name}`, ...options, 'X-mount.mkdir')),
  ];
}

function stageEntries(spec: ContainerSpec, lowerOption: LowerOption): readonly string[] {
  const { base, root, runDirectory, volumes, privileges } = spec;
  // A user namespace must keep the other flags of a mount, so the script makes these read-only with a
  // remount.
  const readOnly = privileges.hasUserNamespace ? [] : ['ro'];
  return [
    bind(base.toolsDirectory, `${root}${toolsPath}`, ...readOnly),
    bind(`${runDirectory}/stage`, `${root}${stagePath}`, ...readOnly),
    ...volumes.map((volume, i) => {
      const target = `${root}${stagePath}/${i}`;
      if ('layers' in volume) return imageEntry(spec, volume, target, lowerOption);
      const added = [...(volume.readOnly ? ['ro'] : []), ...(needsNodev(spec, volume) ? ['nodev'] : [])];
      const propagation = propagationOptions[volume.propagation ?? 'None'];
      return entry(
        volume.hostPath,
        target,
        'none',
        'rbind',
        propagation,
        ...(privileges.hasUserNamespace || added.length === 0 ? [] : [...added, ...volume.flags]),
      );
    }),
  ];
}

function placeEntry(volume: Volume, index: number): string {
  const source = `${stagePath}/${index}${'layers' in volume ? `/${volume.subPath}` : ''}`;
  return entry(
    source,
    volume.containerPath,
    'none',
    'rbind',
    ...(isFileVolume(volume) ? [] : ['X-mount.mkdir']),
  );
}

function filesystem(spec: ContainerSpec, path: string, type: string, ...options: readonly string[]): string {
  return entry(sourceName(spec, path, type), `${spec.root}${path}`, type, ...options);
}

/**
 * Returns the source name of a new file system. `mount -a` skips a volume if its target has a mount with the
 * same source name, as for a hostPath /sys, so a file system that a volume covers gets another name.
 */
function sourceName({ volumes }: ContainerSpec, path: string, type: string): string {
  return volumes.some(({ containerPath }) => containerPath === path) ? 'covered' : type;
}

function bind(source: string, target: string, ...options: readonly string[]): string {
  return entry(source, target, 'none', 'bind', 'private', ...options);
}

function entry(source: string, target: string, type: string, ...options: readonly string[]): string {
  const escape = (field: string): string =>
    field.replaceAll(
      /[\\ \t-\r]/g,
      (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`,
    );
  return `${[source, target, type, options.join()].map(escape).join(' ')} 0 0\n`;
}
