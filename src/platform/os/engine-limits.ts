import { availableParallelism } from 'node:os';
import { setFlagsFromString } from 'node:v8';

/**
 * Has the heap of all threads collected when it is so many percent larger than what lived in it the last time. V8 by itself lets it
 * become up to four times as large, which is good for a page that comes and goes; a store whose log lives for a moment and then dies
 * would hold a hundred megabytes of dead entries. docs/storage.md has what it costs.
 */
export function limitHeapGrowth(percent: number): void {
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}

/**
 * Has the compiler take at most so many bytes of other functions into one that it optimizes; by itself it takes 920. That pays in tight loops.
 * A request runs through hundreds of functions once, and the compiler's threads were a third of what the first thousands of them cost.
 */
export function limitInlining(bytecodeBytes: number): void {
  setFlagsFromString(`--max-inlined-bytecode-size-cumulative=${bytecodeBytes}`);
}

/** The compiler looks at a function each time that so many bytes of it were run: by itself after 67,584, and three times or more. */
const hotBytes = 15_000;

/**
 * What runs once for each request would stay slow for the first thousands of them, and be compiled all the same. To be called after the start,
 * whose code is never run again. Engines after Node 20's know no such flag, and gain nothing by theirs.
 */
export function optimizeSooner(): void {
  if (process.versions.node.startsWith('20.')) setFlagsFromString(`--interrupt-budget=${hotBytes}`);
}

/** V8 gives a collection of young objects to as many threads as Node has for it, whatever the machine has. */
const collectorThreads = 4;

/** Where there are fewer cores than that, has each thread collect its young objects alone: helpers would only wait for each other. */
export function collectAloneOnFewCores(): void {
  if (availableParallelism() < collectorThreads) setFlagsFromString('--no-parallel-scavenge');
}
