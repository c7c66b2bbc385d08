/**
 * Returns memory to the operating system when a thread becomes idle. V8 shrinks its heap only after half a minute or
 * more, and the C library keeps the pages of freed buffers indefinitely.
 */

import { performance, PerformanceObserver } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { getHeapStatistics } from 'node:v8';
import { measureMemory } from 'node:vm';

const mebibyte = 1024 ** 2;

/** A release is due once the heap and its buffers have grown by this much. */
const growthBytesMin = 16 * mebibyte;
/** A thread is idle if it works for less than this share of such a period. */
const idle = { utilizationMax: 0.1, periodMillis: 250 };
/** A larger heap is left to V8, because a collection would cost more than its buffers are worth. */
const heapBytesMax = 64 * mebibyte;
/** Between two releases, the thread works at least this many times as long as it did for the first. */
const workPerRelease = 10;
/** V8 frees the buffers of collected objects on another thread. */
const sweepMillis = 100;

/** Watches the calling thread from now on. It runs no timer until the thread's memory has grown. */
export function releaseMemoryWhenIdle(): void {
  let floorBytes = footprintBytes();
  let dueActiveMillis = 0;
  let isReleasing = false;

  const release = async (): Promise<void> => {
    isReleasing = true;
    await becomeIdle();
    const startMillis = activeMillis();
    if (getHeapStatistics().used_heap_size <= heapBytesMax) await collectGarbage();
    await sleep(sweepMillis, undefined, { ref: false });
    (trimAllocator ??= loadMallocTrim())();
    dueActiveMillis = activeMillis() + workPerRelease * (activeMillis() - startMillis);
    floorBytes = footprintBytes();
    isReleasing = false;
  };

  new PerformanceObserver(() => {
    if (isReleasing) return;
    const bytes = footprintBytes();
    floorBytes = Math.min(floorBytes, bytes);
    if (bytes - floorBytes >= growthBytesMin && activeMillis() >= dueActiveMillis) void release();
  }).observe({ type: 'gc' });
}

function footprintBytes(): number {
  const { total_physical_size, external_memory } = getHeapStatistics();
  return total_physical_size + external_memory;
}

function activeMillis(): number {
  return performance.eventLoopUtilization().active;
}

async function becomeIdle(): Promise<void> {
  let since;
  do {
    since = performance.eventLoopUtilization();
    await sleep(idle.periodMillis, undefined, { ref: false });
  } while (performance.eventLoopUtilization(since).utilization >= idle.utilizationMax);
}

/**
 * Runs an incremental collection, for which a measurement is the only API. A forced one (`gc()`) would block the
 * thread, and would discard the optimized code of all classes that have no instance while no request is in progress.
 */
async function collectGarbage(): Promise<void> {
  await withoutWarning(() => measureMemory({ execution: 'eager' }));
}

let trimAllocator: (() => void) | undefined;

/** Returns a function that releases the free pages of all threads' `malloc` arenas. */
function loadMallocTrim(): () => void {
  try {
    const { functions } = withoutWarning(() =>
      process
        .getBuiltinModule('node:ffi')
        .dlopen(null, { malloc_trim: { arguments: ['u64'], return: 'i32' } }),
    );
    return () => void functions.malloc_trim(0n);
  } catch {
    // Only glibc has the function, and Node may lack the module. The memory is then reused but not returned.
    return () => {};
  }
}

/** Suppresses Node's warning that an API is experimental, which is of no use in a service's log. */
function withoutWarning<T>(call: () => T): T {
  // oxlint-disable-next-line typescript/unbound-method -- It is only put back.
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return call();
  } finally {
    process.emitWarning = emitWarning;
  }
}
