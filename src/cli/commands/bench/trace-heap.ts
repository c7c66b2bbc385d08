import { limitHeapGrowth } from '../../../platform/os/engine-limits.ts';

const heapGrowthPercent = 25;

/** For commands that keep whole traces in memory, where V8's default would let the heap grow fourfold. */
export function tuneHeapForTraces(): void {
  limitHeapGrowth(heapGrowthPercent);
}

/** A plan's trials create much garbage, which the limit for traces would collect too often. */
export function tuneHeapForPlans(): void {
  limitHeapGrowth(3 * heapGrowthPercent);
}
