/** The logs of a test file's hosts, and the counters of its CPU time. A cgroup counts under `.ci/run --measure`. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { root } from './projects.ts';

export const hostLogsOf = (file: string): string => join(root, '.cache/host-logs', file);

export function cgroupOf(file: string): string | undefined {
  const parent = process.env['DRYDOCK_TEST_CGROUP'];
  return parent && join(parent, file);
}

/** Test hosts leave the file's cgroup, so each set of them saves its own counters beside its logs. */
export function readCpuSeconds(file: string): number | undefined {
  const cgroup = cgroupOf(file);
  if (cgroup === undefined) return undefined;
  const logs = hostLogsOf(file);
  const sets = existsSync(logs) ? readdirSync(logs).map((name) => join(logs, name)) : [];
  const microseconds = [cgroup, ...sets]
    .map((directory) => join(directory, 'cpu.stat'))
    .filter((path) => existsSync(path))
    .map((path) => Number(/^usage_usec (\d+)/.exec(readFileSync(path, 'utf8'))![1]));
  return Math.ceil(microseconds.reduce((sum, each) => sum + each, 0) / 1e6);
}

/** Returns the CPU time of this process and of its children that have exited. It needs no cgroup. */
export function readOwnCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  const stat = existsSync('/proc/self/stat') ? readFileSync('/proc/self/stat', 'utf8') : '';
  // These are `cutime` and `cstime` of proc(5), in hundredths of a second.
  const children = stat.slice(stat.lastIndexOf(')')).split(' ').slice(14, 16);
  return children.reduce((sum, ticks) => sum + Number(ticks) / 100, (user + system) / 1e6);
}
