/** Rejects what cannot work on this operating system. docs/reference/support.md summarizes the list. */

import { UserError } from '../base/user-error.ts';

/** The commands that run a cluster host or use its files. Each entry includes its subcommands. */
const linuxCommands = [
  'local',
  'up',
  'init',
  'server',
  'agent',
  'kubeconfig',
  'image',
  'cni',
  'snapshot restore',
  'certs',
  'monitoring',
  'uninstall',
  'proxy',
];

/** `command` is the name after `drydock`, such as `snapshot restore`. @throws UserError */
export function requireSupportedSystem(command: string): void {
  // It only sends requests to a cluster.
  if (command === 'server remove') return;
  if (linuxCommands.some((name) => `${command} `.startsWith(`${name} `))) requireLinux(`drydock ${command}`);
  if (command === 'envtest') requirePosix('drydock envtest');
}

/** @throws UserError on other systems */
export function requireLinux(feature: string): void {
  if (process.platform !== 'linux') throw unsupported(feature, 'Linux');
}

/** For features that need shell scripts, signals or process groups. @throws UserError on Windows */
export function requirePosix(feature: string): void {
  if (process.platform === 'win32') throw unsupported(feature, 'Linux or macOS');
}

function unsupported(feature: string, systems: string): UserError {
  const isWindows = process.platform === 'win32';
  return new UserError(
    `${feature} needs ${systems}: run it in ${isWindows ? 'WSL 2 or ' : ''}a Linux virtual machine. ` +
      `On this system you can use sim, sim test, ${isWindows ? '' : 'envtest, etcd, '}bench and policy.`,
  );
}
