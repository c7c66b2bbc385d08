/**
 * The cgroups of hosts in namespaces. A host gets one cgroup in every hierarchy, and sees it as the root.
 *
 * In cgroup v2, a cgroup that passes controllers to its children cannot have processes. So every process is in a leaf.
 */

import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { UserError } from '../../base/user-error.ts';
import { failureOf, runCommand } from './commands.ts';

/** A host's cgroups stay busy for a short time after its processes have died. */
const releaseMillisMax = 30_000;
/** systemd moves a process into a new scope after it has responded to the request. */
const scopeMillisMax = 2000;
/** Both waits are usually short, and the start or the stop of a host waits for them. */
const pollMillis = 10;
/** The mount options of cgroup v1 that name no controller. */
const genericOption = /^(r[wo]|relatime|no.*|xattr|seclabel|favordynmods|release_agent=.*)$/;

/** A cgroup in one hierarchy. */
export interface Cgroup {
  readonly directory: string;
  /** Where this machine has mounted the hierarchy. */
  readonly mountPoint: string;
  /** The controllers of a v1 hierarchy, as mount options. Undefined for cgroup v2. */
  readonly controllers: string | undefined;
}

interface Hierarchy extends Cgroup {
  /** The cgroup that is visible at the mount point. */
  readonly root: string;
}

/** Returns the topmost visible cgroup of each hierarchy. */
export function rootCgroups(): readonly Hierarchy[] {
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8').matchAll(
    /^\S+ \S+ \S+ (\S+) (\/sys\/fs\/cgroup(?:\/[^/ ]+)?) .* - (cgroup2?) \S+ (\S+)$/gm,
  );
  const hierarchies = [...mounts].map(([, root, mountPoint, type, options]): Hierarchy => {
    const names = options!.split(',').filter((option) => !genericOption.test(option));
    const controllers = type === 'cgroup' ? names.join(',') : undefined;
    return { root: root!, directory: mountPoint!, mountPoint: mountPoint!, controllers };
  });
  return [...new Map(hierarchies.map((each) => [each.mountPoint, each])).values()];
}

function ownCgroups(): readonly Cgroup[] {
  const lines = [...readFileSync('/proc/self/cgroup', 'utf8').matchAll(/^\d+:([^:]*):(.*)$/gm)];
  return rootCgroups().map(({ root, mountPoint, controllers }) => {
    const own = lines.find(([, names]) => names!.split(',')[0] === (controllers ?? '').split(',')[0]);
    return { directory: join(mountPoint, relative(root, own?.[2] ?? root)), mountPoint, controllers };
  });
}

export function childCgroups(parents: readonly Cgroup[], name: string): readonly Cgroup[] {
  return parents.map((parent) => ({ ...parent, directory: join(parent.directory, name) }));
}

/** Creates the cgroups unless they exist, with all controllers of their parents. */
export function createCgroups(cgroups: readonly Cgroup[]): void {
  for (const { directory, controllers } of cgroups) {
    mkdirSync(directory, { recursive: true });
    const parent = (file: string): string => join(dirname(directory), file);
    // A new cpuset of cgroup v1 is empty, and so accepts no process.
    for (const file of controllers?.split(',').includes('cpuset') ? ['cpuset.cpus', 'cpuset.mems'] : [])
      writeFileSync(join(directory, file), readFileSync(parent(file)));
    const offered = controllers === undefined ? readFileSync(parent('cgroup.controllers'), 'utf8') : '';
    for (const name of offered.match(/\b(cpu|memory|pids|io)\b/g) ?? [])
      writeFileSync(parent('cgroup.subtree_control'), `+${name}`);
  }
}

/** Removes the cgroup directories and their descendants, once their processes have exited. */
export async function removeCgroups(directories: readonly string[]): Promise<void> {
  const until = performance.now() + releaseMillisMax;
  for (const directory of directories) {
    for (;;) {
      try {
        removeDirectories(directory);
        break;
      } catch (error) {
        if (performance.now() > until) throw error;
        await sleep(pollMillis);
      }
    }
  }
}

/** Only a cgroup's directories can be removed, innermost first. */
function removeDirectories(path: string): void {
  if (!existsSync(path)) return;
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    if (entry.isDirectory()) removeDirectories(join(path, entry.name));
  }
  rmdirSync(path);
}

/**
 * Creates the cgroup `name` below this process's own, so that this process may divide it and move its children there.
 * With cgroup v2, it first requests a scope from systemd, because its present cgroup has other processes.
 *
 * @throws UserError with the cause if the machine delegates no cgroups to the user
 */
export async function claimCgroups(name: string): Promise<readonly Cgroup[]> {
  const roots = rootCgroups();
  if (roots.length === 0) throw new UserError('/sys/fs/cgroup is not mounted');
  const isUnified = roots.every(({ controllers }) => controllers === undefined);
  const scopeProblem = isUnified ? await enterScope(`${name}-${process.pid}.scope`) : undefined;
  const own = ownCgroups();
  const claimed = childCgroups(own, name);
  try {
    if (isUnified && scopeProblem === undefined) {
      const leaf = join(own[0]!.directory, 'supervisor');
      mkdirSync(leaf);
      // Children that this process has started since it entered the scope are in it too.
      for (const pid of processesIn(own[0]!.directory)) moveProcess(pid, leaf);
    }
    createCgroups(claimed);
    return claimed;
  } catch (error) {
    await removeCgroups(claimed.map(({ directory }) => directory));
    throw new UserError(scopeProblem ?? (error as Error).message, { cause: error });
  }
}

/** Moves this process into a new scope whose subtree it may manage. Returns why that failed, or undefined. */
async function enterScope(unit: string): Promise<string | undefined> {
  const manager = [
    'org.freedesktop.systemd1',
    '/org/freedesktop/systemd1',
    'org.freedesktop.systemd1.Manager',
  ];
  const properties = [
    ['PIDs', 'au', '1', String(process.pid)],
    ['Delegate', 'b', 'true'],
    ['CollectMode', 's', 'inactive-or-failed'],
    // A container that exceeds its memory limit must not stop the cluster. systemd 253 has added this for scopes.
    ['OOMPolicy', 's', 'continue'],
  ];
  const request = async (settings: readonly string[][]): Promise<string | undefined> => {
    const bus = process.getuid!() === 0 ? '--system' : '--user';
    const method = ['StartTransientUnit', 'ssa(sv)a(sa(sv))', unit, 'fail'];
    const args = [String(settings.length), ...settings.flat(), '0'];
    return failureOf(
      await runCommand(['busctl', bus, '--timeout=5', 'call', ...manager, ...method, ...args]),
    );
  };
  const failure = (await request(properties)) && (await request(properties.slice(0, -1)));
  if (failure !== undefined) return `failed to request a scope from systemd: ${failure}`;
  const until = performance.now() + scopeMillisMax;
  while (!ownCgroups()[0]!.directory.endsWith(unit)) {
    if (performance.now() > until) return `systemd did not start ${unit}`;
    await sleep(pollMillis);
  }
  return undefined;
}

function moveProcess(pid: number, directory: string): void {
  try {
    writeFileSync(join(directory, 'cgroup.procs'), String(pid));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Returns the PIDs in a cgroup and its descendants. */
export function processesIn(directory: string): readonly number[] {
  try {
    const own = readFileSync(join(directory, 'cgroup.procs'), 'utf8').split('\n').map(Number);
    const below = readdirSync(directory, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    return [
      ...own.filter((pid) => pid > 0),
      ...below.flatMap(({ name }) => processesIn(join(directory, name))),
    ];
  } catch (error) {
    // The cgroup was removed in the meantime.
    if (['ENOENT', 'ENODEV'].includes((error as NodeJS.ErrnoException).code ?? '')) return [];
    throw error;
  }
}
