/** Builds the config.json of an OCI bundle, with the settings that containerd gives to a pod's container. */

import { ociCapabilities } from '../isolation/capabilities.ts';
import { cgroupRoot } from '../isolation/cgroups.ts';
import {
  imageVolumeMountPoint,
  propagationOptions,
  restricted,
  terminalOptions,
} from '../isolation/container-mounts.ts';
import { hasBidirectionalVolume } from '../isolation/container-spec.ts';
import type { ContainerSpec } from '../isolation/container-spec.ts';
import { kernelPaths } from '../isolation/kernel-paths.ts';
import type { ContainerConfig, ContainerSecurity } from '../runtime.ts';
import type { SeccompProfile } from '../seccomp/profile.ts';
import type { GrantedDevice, HostDevice } from './host-devices.ts';
import { withUserNamespace } from './id-mapping.ts';

export const ociVersion = '1.0.2';

export interface BundleInputs {
  readonly spec: ContainerSpec;
  readonly security: ContainerSecurity;
  readonly seccomp: SeccompProfile | undefined;
  readonly appArmorProfile: string | undefined;
  /** The host's devices, for a privileged container. */
  readonly devices: readonly HostDevice[];
  readonly granted: readonly GrantedDevice[];
  readonly hooks: ContainerConfig['hooks'];
  readonly annotations: ContainerConfig['annotations'];
  /** The PID namespace to join instead of a new one. */
  readonly pidNamespacePath: string | undefined;
  /** A shell script that the runtime runs on the host once the container has started. */
  readonly startedHook: string;
}

/** Returns the configuration without `process.user`, which depends on files in the mounted image. */
export function buildBundleConfig(inputs: BundleInputs) {
  const { spec, security, seccomp, devices, granted, annotations } = inputs;
  const { base, cgroup, isPrivileged, oomScoreAdjust } = spec;
  const capabilities = ociCapabilities(security, base.capabilityMask);
  return {
    ociVersion,
    root: { path: spec.root, readonly: spec.readOnlyRoot },
    hostname: spec.hostname,
    mounts: [...systemMounts(spec), ...volumeMounts(spec)],
    hooks: hooksOf(inputs),
    annotations,
    linux: {
      ...withUserNamespace(spec, namespacesOf(inputs)),
      cgroupsPath: cgroup?.path,
      // The start script writes the limits, so that they are those that a resize writes.
      resources: {
        // The runtime adds the standard devices to this list.
        devices: [
          { allow: isPrivileged, access: 'rwm' },
          ...granted.map(({ type, major, minor, access }) => ({ allow: true, type, major, minor, access })),
        ],
        ...(cgroup?.isUnified === true && cgroup.hasMemory && { unified: { 'memory.oom.group': '1' } }),
      },
      devices: [
        ...devices.filter(({ path }) => !granted.some((each) => each.path === path)),
        ...granted.map(({ access: _access, ...device }) => device),
      ],
      rootfsPropagation: hasBidirectionalVolume(spec) ? 'rshared' : 'rslave',
      seccomp,
      ...(!isPrivileged && security.hasUnmaskedProc !== true && kernelPaths),
    },
    process: {
      terminal: spec.hasTerminal,
      args: spec.command,
      env: environmentList(spec.environment),
      cwd: spec.workingDirectory,
      capabilities: { bounding: capabilities, effective: capabilities, permitted: capabilities },
      noNewPrivileges: spec.privileges.noNewPrivileges,
      apparmorProfile: inputs.appArmorProfile,
      oomScoreAdj:
        oomScoreAdjust === undefined ? undefined : Math.max(oomScoreAdjust, base.oomScoreAdjustMin),
    },
  };
}

export function environmentList(environment: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(environment).map(([name, value]) => `${name}=${value}`);
}

export function filesystemMount(destination: string, type: string, ...options: readonly string[]) {
  return { destination, type, source: type, options };
}

export function bindMount(destination: string, source: string, ...options: readonly string[]) {
  return { destination, type: 'bind', source, options: ['rbind', ...options] };
}

function hooksOf({ hooks = [], startedHook }: BundleInputs) {
  const started = { stage: 'poststart', path: '/bin/sh', args: ['sh', '-c', startedHook] };
  const stages: Record<string, object[]> = {};
  for (const { stage, ...hook } of [...hooks, started]) (stages[stage] ??= []).push(hook);
  return stages;
}

function namespacesOf({ spec, pidNamespacePath }: BundleInputs) {
  const { shares, networkPath, pod, cgroup, isPrivileged } = spec;
  return [
    { type: 'mount' },
    { type: 'uts' },
    !shares.pid && { type: 'pid', path: pidNamespacePath },
    !shares.ipc && { type: 'ipc', path: pod?.ipcPath },
    networkPath !== undefined && { type: 'network', path: networkPath },
    cgroup?.isUnified === true && (!isPrivileged || pod?.users !== undefined) && { type: 'cgroup' },
  ].filter((namespace) => namespace !== false);
}

function systemMounts(spec: ContainerSpec) {
  const { base, cgroup, pod, shares, isPrivileged, volumes, networkPath } = spec;
  const access = isPrivileged ? 'rw' : 'ro';
  const shm = shares.ipc ? '/dev/shm' : pod?.shmDirectory;
  const covered = new Set(volumes.map(({ containerPath }) => containerPath));
  const dev = [
    filesystemMount('/dev', 'tmpfs', 'nosuid', 'strictatime', 'mode=755', 'size=65536k'),
    filesystemMount('/dev/pts', 'devpts', 'nosuid', 'noexec', ...terminalOptions(spec)),
    ...(base.hasMessageQueues ? [filesystemMount('/dev/mqueue', 'mqueue', ...restricted)] : []),
    ...(shm === undefined ? [] : [bindMount('/dev/shm', shm, 'rprivate', ...restricted)]),
  ];
  return [
    filesystemMount('/proc', 'proc', ...restricted),
    ...(covered.has('/dev') ? [] : dev),
    // Only the user namespace that owns the network namespace can mount sysfs.
    pod?.users !== undefined && networkPath === undefined
      ? bindMount('/sys', '/sys', 'rprivate', 'rro')
      : filesystemMount('/sys', 'sysfs', ...restricted, access),
    ...(cgroup === undefined
      ? []
      : [filesystemMount(cgroupRoot, 'cgroup', ...restricted, 'relatime', access)]),
  ].filter(({ destination }) => !covered.has(destination));
}

function volumeMounts(spec: ContainerSpec) {
  return spec.volumes.map((volume, i) => {
    const { containerPath } = volume;
    // The flags of the source are repeated, because crun clears those that a bind mount does not list.
    if ('layers' in volume)
      return bindMount(
        containerPath,
        `${imageVolumeMountPoint(spec, i)}/${volume.subPath}`,
        'rprivate',
        'ro',
        'nosuid',
        'nodev',
      );
    const flags = volume.readOnly ? ['ro', ...volume.flags] : volume.flags;
    return bindMount(
      containerPath,
      volume.hostPath,
      propagationOptions[volume.propagation ?? 'None'],
      ...flags,
    );
  });
}
