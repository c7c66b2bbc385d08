import { readdirSync, readFileSync } from 'node:fs';

import { ownLimits } from './own-limits.ts';

const microsPerSecond = 1e6;
const millisPerSecond = 1000;

/** The start time of this process, in seconds since the Unix epoch. */
const startSeconds = Date.now() / millisPerSecond - process.uptime();

/** Returns the resource usage of this process. The optional fields are available only on Linux. */
export function readProcessMetrics(): {
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  readonly startSeconds: number;
  readonly virtualBytes?: number;
  readonly openFiles?: number;
  readonly filesMax?: number;
} {
  const { user, system } = process.cpuUsage();
  return {
    cpuSeconds: (user + system) / microsPerSecond,
    residentBytes: process.memoryUsage.rss(),
    startSeconds,
    ...readLinuxMetrics(),
  };
}

function readLinuxMetrics(): { virtualBytes?: number; openFiles?: number; filesMax?: number } {
  try {
    const filesMax = ownLimits.openFilesMax();
    const pages = /VmSize:\s+(\d+) kB/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1];
    return {
      openFiles: readdirSync('/proc/self/fd').length,
      ...(filesMax !== Infinity && { filesMax }),
      ...(pages !== undefined && { virtualBytes: Number(pages) * 1024 }),
    };
  } catch {
    return {};
  }
}
