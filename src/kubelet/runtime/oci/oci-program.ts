/** Finds the OCI runtimes of a host, and builds their command lines. */

import { fnv1a64 } from '../../../base/hash.ts';
import { withVariables } from '../../../base/shell.ts';
import { embedFile } from '../../../embed/embed-file.ts';
import type { Platform } from '../../../platform/platform.ts';
import { cgroupRoot } from '../isolation/cgroups.ts';
import { runScript } from '../isolation/host-access.ts';
import { compareRuntimeVersions, findEscapes } from './oci-versions.ts';

export interface OciProgram {
  /** The RuntimeClass handler that selects the program: `runc`, `crun`, or NAME for `NAME-container-runtime`. */
  readonly name: string;
  readonly path: string;
  readonly version: string;
  /** Whether `run --keep` exists. Without it, a foreground run deletes the cgroup that records an OOM kill. */
  readonly canKeep: boolean;
}

/** A container that an OCI runtime started. It is persisted in state.json. */
export interface OciContainer extends Pick<OciProgram, 'name' | 'path'> {
  /** Holds the runtime's state and PID files. It is in /run, so it outlasts a full disk but not a reboot. */
  readonly stateDirectory: string;
  /** Set if the agent cannot create cgroups. */
  readonly hasNoCgroup?: boolean;
}

/** Each container has its own state directory, so all have the same ID for the runtime. */
export const containerId = 'container';

const addOnSuffix = '-container-runtime';

/** Reports whether the program runs only the pods that select it, as `nvidia-container-runtime` does. */
export function isAddOnRuntime({ path }: Pick<OciProgram, 'path'>): boolean {
  return path.endsWith(addOnSuffix);
}

export function countEscapes({ name, version }: OciProgram): number {
  return findEscapes(name, version).length;
}

const findScript = withVariables({ addOnSuffix }, embedFile(import.meta, 'find-programs.sh'));

/**
 * Lists the candidates, the best first. Of the host's runc and `bundledPath`, the one with fewer known escapes is first,
 * and then the newer. Of equal versions it is the host's, which may have backported fixes. crun follows, because its
 * older versions do not resize terminals. Add-on runtimes are last.
 */
export async function findOciPrograms(
  { processes }: Platform,
  toolPath: string,
  bundledPath = '',
): Promise<readonly OciProgram[]> {
  const { stdout } = await runScript(processes, toolPath, findScript, bundledPath);
  const programs = stdout
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const [path = '', version = '', canKeep] = line.split('\t');
      const name = path.slice(path.lastIndexOf('/') + 1).replace(addOnSuffix, '');
      return { name, path, version, canKeep: canKeep === 'true' };
    });
  const runcs = programs.filter(({ name }) => name === 'runc');
  const others = programs.filter(({ name }) => name !== 'runc');
  const best = runcs.toSorted(
    (a, b) => countEscapes(a) - countEscapes(b) || compareRuntimeVersions(b.version, a.version),
  );
  return [...best, ...others];
}

/** `agentPath` is a path of the agent, which distinguishes the agents of one host. */
export function stateDirectoryOf(agentPath: string, id: string): string {
  return `/run/drydock/oci/${fnv1a64(agentPath).toString(16)}-${encodeURIComponent(id)}`;
}

/**
 * Runs a runtime that must not use cgroups. runc fails if it finds none. If it finds a writable hierarchy, it puts all
 * containers into the cgroup `containerId`, and kills them together. A read-only cgroup v2 avoids both. The tmpfs is
 * below it because the kernel does not mount a file system directly on itself.
 */
const withoutCgroups = [
  ...'unshare --mount --cgroup --propagation=unchanged sh -c'.split(' '),
  `mount -n --make-rslave /sys && mount -n -t tmpfs none ${cgroupRoot} &&
mount -n -t cgroup2 -o ro none ${cgroupRoot} && exec "$0" "$@"`,
];

export function runtimeCommand(container: OciContainer, ...args: readonly string[]): string[] {
  const { path, stateDirectory, hasNoCgroup = false } = container;
  return [...(hasNoCgroup ? withoutCgroups : []), path, '--root', stateDirectory, ...args];
}

/**
 * Runs a detaching runtime as a child subreaper, so that it inherits the started process, and exits with that
 * process's status. Arguments: the system call number of prctl, the PID file, and the command.
 */
const reaperProgram = embedFile(import.meta, 'reaper.pl');

/**
 * Returns the words before the runtime's command, and its flags, with which the command lasts as long as the
 * process that it starts and has its exit code.
 *
 * The runtime detaches if possible, because runc in the foreground takes more memory, copies all output, and
 * waits for background processes that hold the output open. It stays for a terminal, which it must relay, and on
 * a host without perl, where `prctl` is undefined.
 */
export function supervision(
  prctl: number | undefined,
  hasTerminal: boolean,
  pidFile: string,
): { readonly prefix: readonly string[]; readonly flags: readonly string[] } {
  const flags = ['--pid-file', pidFile];
  if (prctl === undefined || hasTerminal) return { prefix: [], flags };
  return { prefix: ['perl', '-e', reaperProgram, String(prctl), pidFile], flags: [...flags, '--detach'] };
}
