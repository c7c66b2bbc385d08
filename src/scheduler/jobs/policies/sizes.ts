import type { JobInfo, Size } from '../queue-policy.ts';

/** Absorbs the rounding errors in sums of fractional CPUs and GPUs, which are multiples of 0.001. */
export const sizeTolerance = 1e-6;

export const resourceNames = ['cpus', 'memoryBytes', 'gpus'] as const;

/** A mutable sum of sizes. */
export class SizeTotal implements Size {
  cpus: number;
  memoryBytes: number;
  gpus: number;

  constructor(initial?: Size) {
    this.cpus = initial?.cpus ?? 0;
    this.memoryBytes = initial?.memoryBytes ?? 0;
    this.gpus = initial?.gpus ?? 0;
  }

  /** Rounds to thousandths, so that equal sums compare as equal whatever their history. */
  add({ cpus, memoryBytes, gpus }: Size, sign: 1 | -1): void {
    this.cpus = Math.round((this.cpus + sign * cpus) * 1000) / 1000;
    this.memoryBytes += sign * memoryBytes;
    this.gpus = Math.round((this.gpus + sign * gpus) * 1000) / 1000;
  }
}

export function fitsIn(size: Size, free: Size): boolean {
  return size.cpus <= free.cpus && size.gpus <= free.gpus && size.memoryBytes <= free.memoryBytes;
}

/** The job's size as one number: its GPUs, or its CPUs if it has no GPUs, or else its pods. */
export function processorsOf({ size, podCount }: JobInfo): number {
  return size.gpus || size.cpus || podCount;
}
