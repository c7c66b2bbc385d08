import { setFlagsFromString } from 'node:v8';

import { physicalMemoryBytes } from './memory-limits.ts';

/**
 * Makes V8 collect the heap of every thread once it has grown by `percent` over the live size after the
 * previous collection. By default V8 lets it grow up to fourfold. That suits a short-lived web page, but a
 * store's log entries die quickly, and it would retain about 100 MB of garbage. docs/design/storage.md
 * describes the cost.
 */
export function limitHeapGrowth(percent: number): void {
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}

/**
 * Heap growth between collections, equal to Go's default (GOGC). At 50, an API server's small heap was
 * collected every 1,400 writes, which took a tenth of their CPU time.
 */
const serviceHeapGrowthPercent = 100;
/** A host with little memory spends that time instead. Each collection also frees the buffers of large objects. */
const smallHost = { memoryBytesMax: 1.5 * 1024 ** 3, heapGrowthPercent: 30 };

/** Tunes V8 for a long-running process that handles requests. */
export function tuneForService(): void {
  const isSmall = physicalMemoryBytes() <= smallHost.memoryBytesMax;
  limitHeapGrowth(isSmall ? smallHost.heapGrowthPercent : serviceHeapGrowthPercent);
}
