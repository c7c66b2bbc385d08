/**
 * Gives the agents of a real run the `capacity.cpu` of their groups.
 *
 * Invariants:
 * - The scheduler sees the capacity as allocatable, and a quota bounds the pods of a node together. The agent is outside it.
 * - The stand-ins of a node share as few cores as possible, because the kernel compares weights only on one core.
 */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus as machineCpus } from 'node:os';
import { join } from 'node:path';

import { UserError } from '../../src/base/user-error.ts';
import { milliOf } from '../../src/kubelet/container/resources.ts';
import { quotaPeriodMicros } from '../../src/kubelet/runtime/isolation/cgroups.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { TestHost } from './test-hosts/test-host.ts';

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

export function reservationFlags(cpu: NodeCpu | undefined): readonly string[] {
  return cpu === undefined ? [] : [`--system-reserved=cpu=${1000 * machineCpus().length - cpu.millis}m`];
}

export function hasCpuQuotas(host: TestHost): boolean {
  return quotaFileOf(host, '') !== undefined;
}

/** Must be called often, because the kubelet removes the quota whenever it starts a pod. */
export function enforceCapacity(host: TestHost, { millis }: NodeCpu): void {
  const file = quotaFileOf(host, 'kubepods');
  // A shorter period would be smoother, but the kernel hardly applies weights within a few ticks.
  const micros = (millis * quotaPeriodMicros) / 1000;
  try {
    // Each write refills the quota.
    if (file === undefined || Number.parseInt(readFileSync(file, 'utf8'), 10) === micros) return;
    writeFileSync(file, String(micros));
  } catch (error) {
    // A power cut removes the cgroups.
    if (host.isUp) throw error;
  }
}

function quotaFileOf(host: TestHost, cgroup: string): string | undefined {
  return host
    .cgroupDirectories()
    .flatMap((directory) => ['cpu.max', 'cpu.cfs_quota_us'].map((name) => join(directory, cgroup, name)))
    .find((path) => existsSync(path));
}
