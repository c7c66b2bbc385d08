import { readFileSync } from 'node:fs';
import { cpus, freemem, totalmem } from 'node:os';

import type { MachineUsage } from '../kubelet/node/usage.ts';

const nanosPerMilli = 1e6;

/** What this machine uses. Without /proc the memory of caches counts as used. */
export function readMachineUsage(): MachineUsage {
  const busyMillis = cpus().reduce(
    (sum, { times: { user, nice, sys, irq } }) => sum + user + nice + sys + irq,
    0,
  );
  return {
    cpuUsageNanos: busyMillis * nanosPerMilli,
    memoryTotalBytes: totalmem(),
    memoryAvailableBytes: availableBytes() ?? freemem(),
    ...processes(),
  };
}

/** The kernel counts threads, and the lower of two bounds holds. */
function processes(): Pick<MachineUsage, 'processes'> {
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
