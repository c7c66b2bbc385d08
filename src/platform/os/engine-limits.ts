/** All limits of V8's heap. They trade memory against CPU time, mostly with flags that take effect while the process runs. */

import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';

import { releaseMemoryWhenIdle } from './idle-memory.ts';
import { physicalMemoryBytes, spaceFlagBytes } from './memory-limits.ts';

const mebibyte = 1024 ** 2;

/**
 * Makes V8 collect the heap of every thread once it has grown by `percent` over the live size after the
 * previous collection. By default V8 lets it grow up to fourfold.
 */
function limitHeapGrowth(percent: number): void {
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}

const commandHeapGrowthPercent = {
  /** Commands that keep whole traces in memory. */
  traces: 25,
  /** A plan's trials create much garbage, which the limit for traces would collect too often. */
  plans: 75,
  /**
   * By default V8 retains the garbage of several seeds. Collecting it sooner takes 3% of the swarm's CPU time, and
   * saves a quarter of its memory. A scenario file can have very short runs, for which it would take 10%.
   */
  swarm: 50,
};

/** Tunes V8 for a command that runs to completion. */
export function tuneHeapFor(work: keyof typeof commandHeapGrowthPercent): void {
  limitHeapGrowth(commandHeapGrowthPercent[work]);
}

/**
 * Heap growth between collections, equal to Go's default (GOGC). At 50, an API server's small heap was
 * collected every 1,400 writes, which took a tenth of their CPU time.
 */
const serviceHeapGrowthPercent = 100;
/** A host with little memory spends that time instead. Each collection also frees the buffers of large objects. */
const smallHost = { memoryBytesMax: 1.5 * 1024 * mebibyte, heapGrowthPercent: 30 };

function isSmallHost(): boolean {
  return physicalMemoryBytes() <= smallHost.memoryBytesMax;
}

/** Tunes V8 for a long-running process. Call it on the main thread. */
export function tuneForService(): void {
  limitHeapGrowth(isSmallHost() ? smallHost.heapGrowthPercent : serviceHeapGrowthPercent);
  // Buffers then count as growth too. V8 otherwise collects after every 64 MiB of them, which is too late for a
  // small heap and too often for a large one. It prints an error for an unknown flag, as in another version.
  if (process.versions.v8.startsWith('14.6.'))
    setFlagsFromString('--external-memory-accounted-in-global-limit');
  // If V8 samples the objects of many requests in flight, it allocates all later ones in the old generation. That
  // happened to every other store, and cost it a quarter more CPU time.
  setFlagsFromString('--no-allocation-site-pretenuring');
  releaseMemoryWhenIdle();
}

/** V8's default of 32 MiB makes a busy thread keep 48 MiB more, and also the buffers that its garbage refers to. */
const smallSemiSpaceBytes = 8 * mebibyte;

/** Gives a new thread the young generation of `limitYoungGeneration`. V8 counts three semi-spaces. */
export const smallYoungGeneration = { maxYoungGenerationSizeMb: (3 * smallSemiSpaceBytes) / mebibyte };

/** The limits of a thread that runs simulations: half of V8's default. More saves less than 1% of the CPU time. */
export const simulationYoungGeneration = { maxYoungGenerationSizeMb: 48 };

/**
 * Limits the young generation of a process with one busy thread, whose objects die quickly. V8 reads its limit only
 * at startup, so this stops the growth instead, and allows it again once V8 has shrunk the space. A limit
 * that the user has set takes precedence.
 */
export function limitYoungGeneration(): void {
  if (spaceFlagBytes('semi') > 0) return;
  // So few objects survive that waking helper threads costs more than they save.
  setFlagsFromString('--no-parallel-scavenge');
  let isGrowing = true;
  const check = (): void => {
    const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')!;
    // The space doubles, and page headers take a little of it.
    const hasRoom = space.space_used_size + space.space_available_size < 0.75 * smallSemiSpaceBytes;
    if (hasRoom !== isGrowing) setFlagsFromString(`--semi-space-growth-factor=${hasRoom ? 2 : 1}`);
    isGrowing = hasRoom;
  };
  check();
  new PerformanceObserver(check).observe({ type: 'gc' });
}

/** A store's small heap that may only double is marked every 20,000 puts, which takes a twentieth of their CPU time. */
const smallStoreHeap = { bytesMax: 128 * mebibyte, growthPercent: 150 };

/** Adds to `tuneForService` in a process that runs only a store. */
export function tuneForStore(): void {
  limitYoungGeneration();
  if (isSmallHost()) return;
  let percent = serviceHeapGrowthPercent;
  new PerformanceObserver(() => {
    const { used_heap_size, external_memory } = getHeapStatistics();
    const isSmall = used_heap_size + external_memory < smallStoreHeap.bytesMax;
    const wanted = isSmall ? smallStoreHeap.growthPercent : serviceHeapGrowthPercent;
    if (wanted !== percent) limitHeapGrowth(wanted);
    percent = wanted;
  }).observe({ type: 'gc' });
}
