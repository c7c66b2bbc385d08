import { availableParallelism } from 'node:os';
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

/**
 * How much bytecode V8 inlines into one optimized function (920 bytes by default). Inlining pays off in tight
 * loops, but a request runs through hundreds of functions once each. Compiler threads accounted for a third
 * of the cost of the first few thousand requests.
 */
const inlinedBytesMax = 150;

/** Tunes V8 for a long-running process that handles requests. */
export function tuneForService(): void {
  const isSmall = physicalMemoryBytes() <= smallHost.memoryBytesMax;
  limitHeapGrowth(isSmall ? smallHost.heapGrowthPercent : serviceHeapGrowthPercent);
  setFlagsFromString(`--max-inlined-bytecode-size-cumulative=${inlinedBytesMax}`);
  disableParallelScavengeOnFewCores();
}

/**
 * V8's interrupt budget: the bytes of bytecode that a function executes between optimization checks. The
 * default is 67,584, and optimizing takes at least three checks.
 */
const interruptBudgetBytes = 15_000;

/**
 * Makes V8 optimize functions earlier. Otherwise per-request code stays slow for the first few thousand
 * requests, and is then compiled anyway. Call this after startup, whose code never runs again. V8 versions
 * after Node 20's lack this flag, and their equivalents brought no gain.
 */
export function optimizeSooner(): void {
  if (process.versions.node.startsWith('20.'))
    setFlagsFromString(`--interrupt-budget=${interruptBudgetBytes}`);
}

/**
 * The number of threads that V8 uses for a young-generation collection under Node, regardless of the core
 * count.
 */
const collectorThreads = 4;

/**
 * Disables parallel young-generation collection on machines with few cores, where the threads would only wait
 * for each other.
 */
export function disableParallelScavengeOnFewCores(): void {
  if (availableParallelism() < collectorThreads) setFlagsFromString('--no-parallel-scavenge');
}
