/**
 * Divides the machine's cores among the nodes that have a `capacity.cpu`. The stand-ins of a node share as few cores as
 * possible, because the kernel compares weights only on one core.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../src/base/user-error.ts';
import { milliOf } from '../../src/kubelet/container/resources.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { TestHost } from '../test-hosts/test-host.ts';

/** The kernel's least quota, in millicores. */
const millisMin = 10;

export interface NodeCpu {
  /** In millicores. */
  readonly millis: number;
  /** A list for `taskset`. */
  readonly cores: string;
}

/** Returns the CPUs by the name of each node that has a capacity. @throws UserError if the machine has too few */
export function divideCpus({ cluster, file }: Scenario): ReadonlyMap<string, NodeCpu> {
  const [, allowed = ''] =
    /^Cpus_allowed_list:\s*(.*)$/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? [];
  const free = allowed.split(',').flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return Array.from({ length: last - first + 1 }, (_, i) => first + i);
  });
  const remedy = `give each at least ${millisMin}m, and together, rounded up, at most ${free.length} cores`;
  const entries = cluster.nodes.flatMap(({ capacity }, i) => {
    const millis = milliOf(capacity['cpu']);
    if (millis === undefined) return [];
    const cores = free.splice(0, Math.ceil(millis / 1000));
    if (millis < millisMin || 1000 * cores.length < millis)
      throw new UserError(`cannot give the nodes of ${file} their CPU capacity; ${remedy}`, { exitCode: 2 });
    return [[`agent-${i + 1}`, { millis, cores: cores.join() }] as const];
  });
  return new Map(entries);
}

export function hasCpuQuotas(host: TestHost): boolean {
  return host
    .cgroupDirectories()
    .some((directory) => ['cpu.max', 'cpu.cfs_quota_us'].some((name) => existsSync(join(directory, name))));
}
