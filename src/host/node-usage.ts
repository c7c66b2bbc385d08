/** Measures a node of a local cluster, which shares the machine and its /proc with other nodes and programs. */

import { readdirSync } from 'node:fs';

import { bytesOf } from '../kubelet/container/resources.ts';
import type { MachineUsage } from '../kubelet/node/usage.ts';
import { readIfPossible } from '../platform/os/memory-limits.ts';
import { readMachineUsage } from './machine-usage.ts';

const cgroupRoot = '/sys/fs/cgroup';
/** /proc counts time in USER_HZ, which is 100 on all supported architectures. */
const nanosPerTick = 1e7;

interface OwnUsage {
  readonly cpuUsageNanos: number;
  readonly workingSetBytes: number;
  readonly memory: NonNullable<MachineUsage['memory']>;
}

/**
 * Returns a function that measures this node. Its available memory is what it has left of `declaredMemory`, but at most
 * what the machine has left.
 */
export function createNodeUsageReader(declaredMemory: string | undefined): () => MachineUsage {
  let cpuUsageNanos = 0;
  return () => {
    const machine = readMachineUsage();
    const own = readCgroupUsage(readIfPossible) ?? readProcessUsage();
    // A process that exits during the scan is missed once, and a counter must not fall.
    cpuUsageNanos = Math.max(cpuUsageNanos, own.cpuUsageNanos);
    const memoryTotalBytes = bytesOf(declaredMemory) ?? machine.memoryTotalBytes;
    const leftBytes = Math.max(0, memoryTotalBytes - own.workingSetBytes);
    const memoryAvailableBytes = Math.min(leftBytes, machine.memoryAvailableBytes);
    return { ...machine, ...own, cpuUsageNanos, memoryTotalBytes, memoryAvailableBytes };
  };
}

/** A node sees its own cgroup as the root. Returns undefined if it has none with the memory controller. */
export function readCgroupUsage(read: (path: string) => string): OwnUsage | undefined {
  const file = (name: string): string => read(`${cgroupRoot}/${name}`);
  const field = (text: string, name: string): number =>
    Number(new RegExp(`^${name} (\\d+)`, 'm').exec(text)?.[1] ?? 0);
  const isUnified = file('memory.current') !== '';
  const usageBytes = Number(file(isUnified ? 'memory.current' : 'memory/memory.usage_in_bytes'));
  if (usageBytes === 0) return undefined;
  const details = file(isUnified ? 'memory.stat' : 'memory/memory.stat');
  return {
    cpuUsageNanos: isUnified
      ? field(file('cpu.stat'), 'usage_usec') * 1000
      : Number(file('cpuacct/cpuacct.usage') || file('cpu,cpuacct/cpuacct.usage')),
    workingSetBytes: Math.max(
      0,
      usageBytes - field(details, isUnified ? 'inactive_file' : 'total_inactive_file'),
    ),
    memory: { usageBytes, rssBytes: field(details, isUnified ? 'anon' : 'total_rss') },
  };
}

/** Sums the processes of the node's PID namespace. Mapped files are left out, because processes share them. */
function readProcessUsage(): OwnUsage {
  let [ticks, rssBytes] = [0, 0];
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    const stat = readIfPossible(`/proc/${pid}/stat`);
    // These are the user and system times of the process, and of its children that have exited.
    for (const time of stat.slice(stat.lastIndexOf(')')).split(' ').slice(12, 16)) ticks += Number(time);
    rssBytes += Number(/^RssAnon:\s+(\d+) kB/m.exec(readIfPossible(`/proc/${pid}/status`))?.[1] ?? 0) * 1024;
  }
  return {
    cpuUsageNanos: ticks * nanosPerTick,
    workingSetBytes: rssBytes,
    memory: { usageBytes: rssBytes, rssBytes },
  };
}
