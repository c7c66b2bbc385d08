/**
 * The limits of the topmost visible cgroup, which a host has if it is a container. They bind the server, the agent and
 * all pods together, although /proc shows the totals of the machine.
 */

import { readIfPossible } from '../platform/os/memory-limits.ts';

const root = '/sys/fs/cgroup';

export interface HostLimit {
  readonly max: number;
  readonly used: number;
}

/** Returns undefined if the host has no limit of its own. */
export function readHostPids(read = readIfPossible): HostLimit | undefined {
  for (const directory of [root, `${root}/pids`]) {
    const max = limitOf(read(`${directory}/pids.max`));
    if (max !== undefined) return { max, used: Number(read(`${directory}/pids.current`)) };
  }
  return undefined;
}

/** Returns the limit and the working set in bytes, or undefined if the host has no limit of its own. */
export function readHostMemory(read = readIfPossible): HostLimit | undefined {
  for (const [directory, limit, usage, inactive] of [
    [root, 'max', 'current', /^inactive_file (\d+)/m],
    [`${root}/memory`, 'limit_in_bytes', 'usage_in_bytes', /^total_inactive_file (\d+)/m],
  ] as const) {
    const max = limitOf(read(`${directory}/memory.${limit}`));
    if (max === undefined) continue;
    const inactiveBytes = Number(inactive.exec(read(`${directory}/memory.stat`))?.[1] ?? 0);
    return { max, used: Math.max(0, Number(read(`${directory}/memory.${usage}`)) - inactiveBytes) };
  }
  return undefined;
}

/** Without a limit, a file has "max" or nearly 2^63. */
function limitOf(text: string): number | undefined {
  const limit = Number(text);
  return Number.isSafeInteger(limit) && limit > 0 ? limit : undefined;
}
