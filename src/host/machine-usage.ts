import { readFileSync } from 'node:fs';
import { cpus, freemem, totalmem } from 'node:os';

import type { MachineUsage } from '../kubelet/node/usage.ts';
import { readHostMemory, readHostPids } from './host-cgroup.ts';

const nanosPerMilli = 1e6;

/** Returns the host's CPU, memory and process usage. Without /proc, the page cache counts as used memory. */
export function readMachineUsage(): MachineUsage {
  const busyMillis = cpus().reduce(
    (sum, { times: { user, nice, sys, irq } }) => sum + user + nice + sys + irq,
    0,
  );
  const machine = {
    cpuUsageNanos: busyMillis * nanosPerMilli,
    memoryTotalBytes: totalmem(),
    ...readMemory(),
    ...readProcessCounts(),
  };
  const host = readHostMemory();
  if (host === undefined || host.max >= machine.memoryTotalBytes) return machine;
  const { memory: _ofMachine, ...rest } = machine;
  const memoryAvailableBytes = Math.max(0, Math.min(machine.memoryAvailableBytes, host.max - host.used));
  return { ...rest, memoryTotalBytes: host.max, memoryAvailableBytes };
}

/** Returns the number of threads and its limit, which is the lowest of pid_max, threads-max and that of the host's cgroup. */
function readProcessCounts(): Pick<MachineUsage, 'processes'> {
  try {
    const running = Number(/\/(\d+) /.exec(readFileSync('/proc/loadavg', 'utf8'))?.[1]);
    const bounds = ['pid_max', 'threads-max'].map((name) =>
      Number(readFileSync(`/proc/sys/kernel/${name}`, 'utf8')),
    );
    const [max, host] = [Math.min(...bounds), readHostPids()];
    return {
      processes:
        host !== undefined && host.max < max ? { running: host.used, max: host.max } : { running, max },
    };
  } catch {
    return {};
  }
}

function readMemory(): Pick<MachineUsage, 'memoryAvailableBytes' | 'memory'> {
  let text: string;
  try {
    text = readFileSync('/proc/meminfo', 'utf8');
  } catch {
    return { memoryAvailableBytes: freemem() };
  }
  const bytesOf = (name: string): number | undefined => {
    const kilobytes = new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(text)?.[1];
    return kilobytes === undefined ? undefined : Number(kilobytes) * 1024;
  };
  const memoryAvailableBytes = bytesOf('MemAvailable') ?? freemem();
  // The kernel's reserves are free but not available, and the usage must not be below the working set.
  const unusedBytes = Math.min(bytesOf('MemFree') ?? Infinity, memoryAvailableBytes);
  return {
    memoryAvailableBytes,
    memory: { usageBytes: totalmem() - unusedBytes, rssBytes: bytesOf('AnonPages') ?? 0 },
  };
}
