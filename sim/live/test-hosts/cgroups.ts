import { existsSync, readdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';

import { must } from '../../../src/base/assert.ts';

/** A host's cgroups stay busy for a short time after a crash. */
const releaseMillisMax = 30_000;

/** Returns the mount point of each cgroup hierarchy on this machine. */
export function cgroupTrees(): readonly string[] {
  const mounts = readFileSync('/proc/mounts', 'utf8');
  return [...mounts.matchAll(/^\S+ (\S+) cgroup2? /gm)].map(([, tree]) => must(tree));
}

/** Returns the mount point of the cgroup v2 hierarchy, which counts CPU time even without controllers. */
export function findUnifiedTree(): string | undefined {
  return cgroupTrees().find((tree) => existsSync(join(tree, 'cgroup.controllers')));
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

/** Removes the cgroup `group` and its descendants from every hierarchy. */
export async function removeCgroups(group: string): Promise<void> {
  const until = performance.now() + releaseMillisMax;
  for (const directory of cgroupTrees().map((tree) => join(tree, group))) {
    for (;;) {
      try {
        removeDirectories(directory);
        break;
      } catch (error) {
        if (performance.now() > until) throw error;
        await new Promise((resume) => setTimeout(resume, 10));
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
