import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';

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
  const { heap_size_limit } = getHeapStatistics();
  const heapBytes = oldGenerationBytes(heap_size_limit, nodeFlags(), resourceLimits.maxYoungGenerationSizeMb);
  return Math.floor(Math.min(heapBytes / 2, physicalMemoryBytes() / 4));
}

function nodeFlags(): string {
  return [process.env['NODE_OPTIONS'] ?? '', ...process.execArgv].join(' ');
}

/** Returns the size in bytes that the last `--max-old-space-size` or `--max-semi-space-size` sets, or else 0. */
export function spaceFlagBytes(space: 'old' | 'semi', flags = nodeFlags()): number {
  const matches = flags.replaceAll('_', '-').matchAll(new RegExp(`--max-${space}-space-size="?(\\d+)`, 'g'));
  return Number([...matches].at(-1)?.[1] ?? 0) * mebibyte;
}

/**
 * Returns the limit of V8's old generation. V8 reports only its sum with the young generation, which has three
 * semi-spaces. If no flag sets either size, this uses the thread's own limit, or else the largest default.
 */
export function oldGenerationBytes(heapLimitBytes: number, flags: string, youngMebibytes = 96): number {
  const oldBytes = spaceFlagBytes('old', flags);
  if (oldBytes > 0) return Math.min(oldBytes, heapLimitBytes);
  const youngBytes = 3 * spaceFlagBytes('semi', flags) || youngMebibytes * mebibyte;
  return Math.max(heapLimitBytes - youngBytes, heapLimitBytes / 2);
}
