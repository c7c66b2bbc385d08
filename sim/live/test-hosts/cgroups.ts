import { existsSync, readdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';

import { must } from '../../../src/base/assert.ts';

/** After a crash a host's cgroups are in use for a moment. */
const releaseMillisMax = 30_000;

/** The folders of this machine where cgroups are made, one for each tree. */
export function cgroupTrees(): readonly string[] {
  const mounts = readFileSync('/proc/mounts', 'utf8');
  return [...mounts.matchAll(/^\S+ (\S+) cgroup2? /gm)].map(([, tree]) => must(tree));
}

/** Removes the group `group` and all in it from every tree. */
export async function removeCgroups(group: string): Promise<void> {
  const until = performance.now() + releaseMillisMax;
  for (const folder of cgroupTrees().map((tree) => join(tree, group))) {
    for (;;) {
      try {
        removeFolders(folder);
        break;
      } catch (error) {
        if (performance.now() > until) throw error;
        await new Promise((resume) => setTimeout(resume, 10));
      }
    }
  }
}

/** Of a cgroup only the folders can be removed, the innermost first. */
function removeFolders(path: string): void {
  if (!existsSync(path)) return;
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    if (entry.isDirectory()) removeFolders(join(path, entry.name));
  }
  rmdirSync(path);
}
