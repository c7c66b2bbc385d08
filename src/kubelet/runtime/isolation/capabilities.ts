import type { ContainerSecurity } from '../runtime.ts';

/** All capabilities, in the order of their numbers in linux/capability.h. */
const known = `CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE
  NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE
  SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL
  SETFCAP MAC_OVERRIDE MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE`.split(
  /\s+/,
);

/**
 * The default capabilities of containerd, without MKNOD. Only an OCI runtime grants that by default, because it
 * blocks access to devices with the devices controller.
 */
const defaults =
  `AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL NET_BIND_SERVICE NET_RAW SETFCAP SETGID SETPCAP
  SETUID SYS_CHROOT`.split(/\s+/);

/**
 * Returns the container's bounding set in the syntax of setpriv. It uses numbers, because older versions of
 * setpriv do not know all names. Unknown names are ignored, as runc does. `hostMask` is the agent's own
 * bounding set.
 */
export function boundingSet(security: ContainerSecurity, hostMask: bigint): string {
  const granted = known.flatMap((name, number) =>
    hasCapability(security, name) && isInMask(hostMask, name) ? [`+cap_${number}`] : [],
  );
  return ['-all', ...granted].join();
}

/**
 * Returns whether the container is granted a capability, named without `CAP_`. The precedence is
 * containerd's.
 */
export function hasCapability(security: ContainerSecurity, name: string, byDefault = defaults): boolean {
  if (security.privileged === true) return true;
  const added = new Set((security.addCapabilities ?? []).map(normalize));
  const dropped = new Set((security.dropCapabilities ?? []).map(normalize));
  if (dropped.has(name)) return false;
  if (added.has(name)) return true;
  return !dropped.has('ALL') && (added.has('ALL') || byDefault.includes(name));
}

/** Returns the container's capabilities by their names in an OCI configuration. */
export function ociCapabilities(security: ContainerSecurity, hostMask: bigint): readonly string[] {
  return known
    .filter((name) => hasCapability(security, name, [...defaults, 'MKNOD']) && isInMask(hostMask, name))
    .map((name) => `CAP_${name}`);
}

export function isInMask(mask: bigint, name: string): boolean {
  return ((mask >> BigInt(known.indexOf(name))) & 1n) === 1n;
}

function normalize(capability: string): string {
  return capability.toUpperCase().replace(/^CAP_/, '');
}
