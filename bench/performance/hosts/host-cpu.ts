import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { TestHost } from '../../../sim/test-hosts/test-host.ts';

/** Returns the CPU time of all processes that have run on a host, including containers and exited ones. */
export function cpuSecondsOf(host: TestHost): number {
  const read = (name: string): string =>
    host
      .cgroupDirectories()
      .map((directory) => join(directory, name))
      .map((path) => (existsSync(path) ? readFileSync(path, 'latin1') : ''))
      .join('');
  const nanosOfV1 = read('cpuacct.usage');
  if (nanosOfV1 !== '') return Number(nanosOfV1) / 1e9;
  return Number(/^usage_usec (\d+)/m.exec(read('cpu.stat'))?.[1]) / 1e6;
}
