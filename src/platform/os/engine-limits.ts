import { getHeapStatistics, setFlagsFromString } from 'node:v8';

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

function isSmallHost(): boolean {
  return physicalMemoryBytes() <= smallHost.memoryBytesMax;
}

/** Tunes V8 for a long-running process that handles requests. */
export function tuneForService(): void {
  limitHeapGrowth(isSmallHost() ? smallHost.heapGrowthPercent : serviceHeapGrowthPercent);
}

/**
 * V8 starts to mark while a whole semi-space still fits below the limit. A store's heap of 20 MB that may only double
 * is therefore marked after every 4 MB of growth, or every 13,000 puts, which takes a tenth of their CPU time.
 */
const smallStoreHeap = { bytesMax: 96 * 1024 ** 2, growthPercent: 200 };
/**
 * The size of the heap is polled. A late check only leaves the previous rate of growth in place for longer.
 */
const storeHeapCheckMillis = 1000;

/** Like `tuneForService`, but lets a small heap triple. The store must be the only large thread. */
export function tuneForStore(): void {
  tuneForService();
  if (isSmallHost()) return;
  let percent = serviceHeapGrowthPercent;
  setInterval(() => {
    const isSmall = getHeapStatistics().used_heap_size < smallStoreHeap.bytesMax;
    const wanted = isSmall ? smallStoreHeap.growthPercent : serviceHeapGrowthPercent;
    if (wanted !== percent) limitHeapGrowth(wanted);
    percent = wanted;
  }, storeHeapCheckMillis).unref();
}

/** Marking a heap of this size takes a few hundred milliseconds. */
const largeHeapBytes = 200 * 1024 ** 2;
const largeHeapCheckMillis = 5000;

/**
 * Once the heap is large, lets the garbage of buffers grow in proportion to it. V8 otherwise marks the whole heap
 * after every 64 MiB of new buffers, which a server that encodes large lists allocates every few seconds.
 */
export function collectBuffersWithLargeHeap(): void {
  // The flag belongs to the V8 of Node.js 26, which the release ships. V8 prints an error for an unknown flag.
  if (!process.versions.v8.startsWith('14.6.') || isSmallHost()) return;
  const timer = setInterval(() => {
    if (getHeapStatistics().used_heap_size < largeHeapBytes) return;
    setFlagsFromString('--external-memory-accounted-in-global-limit');
    clearInterval(timer);
  }, largeHeapCheckMillis).unref();
}
