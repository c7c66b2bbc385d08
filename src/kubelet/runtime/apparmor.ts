import type { Disk } from '../../platform/disk.ts';
import type { Platform } from '../../platform/platform.ts';
import { readKernelFile, runScript } from './isolation/host-access.ts';
import { RuntimeError, type ContainerSecurity } from './runtime.ts';

const defaultName = 'drydock-default';
const policyDirectory = '/sys/kernel/security/apparmor';
/** A runtime that has a profile of its own stacks it onto the container's. */
const containers = `"${defaultName}{,//&*}"`;

/**
 * Leaves files, sockets and capabilities to the container's other settings. It has no rule that allows mounts, and
 * includes no file, so that it loads on every distribution.
 */
const defaultProfile = `profile ${defaultName} flags=(attach_disconnected,mediate_deleted) {
  capability,
  file,
  network,
  unix,
  umount,

  # The host can stop and inspect a container, but a container can reach only other containers.
  signal (receive),
  signal (send) peer=${containers},
  ptrace (readby,tracedby),
  ptrace (read,trace) peer=${containers},

  # The kernel's memory, and settings that affect the whole host.
  deny /proc/{kcore,sysrq-trigger} rwlkx,
  deny /proc/* w,
  deny /proc/{acpi,bus,driver,fs,irq,scsi}/** w,
  deny /proc/sys/{abi,debug,dev,fs,vm}/** w,
  deny /proc/sys/kernel/{[^s],s[^h]}** w,
  deny /sys/{firmware,kernel/security,devices/virtual/powercap}/** rwlkx,
  # All of /sys except /sys/fs/cgroup.
  deny /sys/{[^f],fs/[^c],fs/c[^g]}** wlk,
}
`;

export async function isAppArmorEnabled(disk: Disk): Promise<boolean> {
  return (await readKernelFile(disk, '/sys/module/apparmor/parameters/enabled'))?.trim() === 'Y';
}

/**
 * Loads or replaces the embedded runtime's default profile. `problem` is set if the host offers AppArmor, but
 * containers cannot use it.
 */
export async function loadDefaultProfile(
  platform: Platform,
  toolPath: string,
): Promise<{ readonly isLoaded: boolean; readonly problem?: string }> {
  const { disk } = platform;
  // An agent in a container lacks the directory, and is confined by that container's profile.
  if (!(await isAppArmorEnabled(disk)) || !(await disk.exists(policyDirectory))) return { isLoaded: false };
  const failure = await runParser(platform, toolPath);
  if (failure === undefined) return { isLoaded: true };
  return {
    isLoaded: false,
    problem: `failed to load a profile with apparmor_parser, of the package apparmor: ${failure}`,
  };
}

/** Loads the default profile again if a program such as aa-remove-unknown has removed it. Rejects with a RuntimeError. */
export async function restoreDefaultProfile(platform: Platform, toolPath: string): Promise<void> {
  if (await isLoaded(platform.disk)) return;
  platform.logger.warn('the default AppArmor profile was removed, restoring it', {
    remedy: 'restart the running pods, which the kernel no longer confines',
  });
  const problem = await runParser(platform, toolPath);
  if (problem !== undefined)
    throw new RuntimeError('StartFailed', `cannot load the AppArmor profile ${defaultName}: ${problem}`);
}

/** Removes the default profile, unless it confines a process, such as a container of another agent. */
export async function unloadDefaultProfile(
  { disk, logger, processes }: Platform,
  toolPath: string,
): Promise<void> {
  if (!(await isLoaded(disk))) return;
  const script = `grep -qs "$1" /proc/[0-9]*/attr/current || printf %s "$1" >${policyDirectory}/.remove`;
  const { exitCode, stderr } = await runScript(processes, toolPath, script, defaultName);
  if (exitCode !== 0) logger.warn('failed to remove the default AppArmor profile', { problem: stderr });
}

async function isLoaded(disk: Disk): Promise<boolean> {
  const profiles = (await readKernelFile(disk, `${policyDirectory}/profiles`)) ?? '';
  return profiles.split('\n').some((line) => line.startsWith(`${defaultName} (`));
}

/** Returns the parser's error, or undefined if it has loaded the default profile. */
async function runParser({ disk, processes }: Platform, toolPath: string): Promise<string | undefined> {
  // Later ABIs deny operations for which older parsers have no rule, such as creating a user namespace.
  // AppArmor 2 has no ABI files.
  const hasAbi = (await readKernelFile(disk, '/etc/apparmor.d/abi/3.0')) !== undefined;
  const profile = hasAbi ? `abi <abi/3.0>,\n${defaultProfile}` : defaultProfile;
  const script = 'printf %s "$1" | apparmor_parser --replace --skip-cache';
  const { exitCode, stderr } = await runScript(processes, toolPath, script, profile);
  return exitCode === 0 ? undefined : stderr;
}

/** Returns the name of the container's profile on a host with AppArmor, or undefined if it is unconfined. */
export function appArmorProfileName({ appArmorProfile, privileged }: ContainerSecurity): string | undefined {
  if (appArmorProfile !== undefined) return appArmorProfile.localhostProfile;
  return privileged === true ? undefined : defaultName;
}
