import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

import { systemCode } from './system-errors.ts';

const mebibyte = 1024 * 1024;

/** Returns the memory of the machine, or the limit of this process's cgroup if that is lower. */
export function physicalMemoryBytes(): number {
  // Without a cgroup limit, Node returns 0, undefined or a huge number, depending on its version.
  return Math.min(totalmem(), process.constrainedMemory() || Infinity, cgroupLimitBytes(readIfPossible));
}

/**
 * Returns the lowest memory limit of this process's cgroup and its ancestors, such as a slice or a container.
 * Node reads only the cgroup itself.
 */
export function cgroupLimitBytes(read: (path: string) => string): number {
  const limits: number[] = [];
  for (const [, controller, path = ''] of read('/proc/self/cgroup').matchAll(/^\d+:(memory)?:(.*)$/gm)) {
    const [tree, file] = controller === undefined ? ['', 'memory.max'] : ['/memory', 'memory.limit_in_bytes'];
    for (const names = path.split('/'); names.length > 0; names.pop())
      limits.push(Number(read(`/sys/fs/cgroup${tree}${names.join('/')}/${file}`)) || Infinity);
  }
  return Math.min(...limits);
}

export function readIfPossible(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (systemCode(error) === '') throw error;
    return '';
  }
}

/**
 * Returns the memory that a store member may use for its keys, revisions and leases: half of this thread's
 * heap limit (`--max-old-space-size`), but at most a quarter of the machine's or the cgroup's memory. The
 * rest is for requests and caches, and for recovery: deleting all keys doubles the index until the next
 * compaction, and so does installing a leader's snapshot.
 */
export function storeMemoryQuotaBytes(): number {
  const flags = [process.env['NODE_OPTIONS'] ?? '', ...process.execArgv].join(' ');
  const heapBytes = oldGenerationBytes(getHeapStatistics().heap_size_limit, flags);
  return Math.floor(Math.min(heapBytes / 2, physicalMemoryBytes() / 4));
}

/**
 * Returns the limit of V8's old generation. V8 reports only its sum with the young generation, which has three
 * semi-spaces. If no flag sets either size, this assumes the largest default semi-space, 32 MiB.
 */
export function oldGenerationBytes(heapLimitBytes: number, flags: string): number {
  const bytesOf = (space: 'old' | 'semi'): number => {
    const matches = flags
      .replaceAll('_', '-')
      .matchAll(new RegExp(`--max-${space}-space-size="?(\\d+)`, 'g'));
    return Number([...matches].at(-1)?.[1] ?? 0) * mebibyte;
  };
  if (bytesOf('old') > 0) return Math.min(bytesOf('old'), heapLimitBytes);
  const semiSpaceBytes = bytesOf('semi') || 32 * mebibyte;
  return Math.max(heapLimitBytes - 3 * semiSpaceBytes, heapLimitBytes / 2);
}
