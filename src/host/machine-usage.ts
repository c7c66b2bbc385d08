import { readFileSync } from 'node:fs';
import { cpus, freemem, totalmem } from 'node:os';

import type { MachineUsage } from '../kubelet/node/usage.ts';

const nanosPerMilli = 1e6;

/** Returns the host's CPU, memory and process usage. Without /proc, the page cache counts as used memory. */
export function readMachineUsage(): MachineUsage {
  const busyMillis = cpus().reduce(
    (sum, { times: { user, nice, sys, irq } }) => sum + user + nice + sys + irq,
    0,
  );
  return {
    cpuUsageNanos: busyMillis * nanosPerMilli,
    memoryTotalBytes: totalmem(),
    memoryAvailableBytes: availableBytes() ?? freemem(),
    ...readProcessCounts(),
  };
}

/** Returns the number of threads and its limit, which is the lower of pid_max and threads-max. */
function readProcessCounts(): Pick<MachineUsage, 'processes'> {
  try {
    const running = Number(/\/(\d+) /.exec(readFileSync('/proc/loadavg', 'utf8'))?.[1]);
    const bounds = ['pid_max', 'threads-max'].map((name) =>
      Number(readFileSync(`/proc/sys/kernel/${name}`, 'utf8')),
    );
    return { processes: { running, max: Math.min(...bounds) } };
  } catch {
    return {};
  }
}

function availableBytes(): number | undefined {
  try {
    const kilobytes = /^MemAvailable:\s+(\d+) kB/m.exec(readFileSync('/proc/meminfo', 'utf8'))?.[1];
    return kilobytes === undefined ? undefined : Number(kilobytes) * 1024;
  } catch {
    return undefined;
  }
}
