import { compareStrings } from '../../base/order.ts';
import type { GpuRequest } from '../state/gpus.ts';
import type { PodShape } from '../state/pod-view.ts';

/** A kind of pod that is common in a workload. */
export interface TypicalPod {
  /** This kind's fraction of all typical pods. The shares sum to 1. */
  readonly share: number;
  readonly milliCpu: number;
  readonly gpu: GpuRequest | undefined;
}

/** The most frequent kinds that together cover this fraction of all pods are typical. */
const typicalCoverage = 0.95;

/**
 * Returns the typical pods of a workload as in the FGD paper (ATC'23, section 3.2), by CPU and GPUs but not
 * memory.
 */
export function typicalPodsOf(shapes: Iterable<PodShape>): readonly TypicalPod[] {
  const kinds = new Map<string, { milliCpu: number; gpu: GpuRequest | undefined; count: number }>();
  let total = 0;
  for (const { requests, gpu } of shapes) {
    const key = JSON.stringify([requests.milliCpu, gpu]);
    kinds.getOrInsertComputed(key, () => ({ milliCpu: requests.milliCpu, gpu, count: 0 })).count++;
    total++;
  }
  // Use the authors' order, because shares are summed in it and scores are rounded sums.
  const byCount = [...kinds.values()].toSorted(
    (a, b) =>
      b.count - a.count ||
      b.milliCpu - a.milliCpu ||
      (b.gpu?.milli ?? 0) - (a.gpu?.milli ?? 0) ||
      (b.gpu?.count ?? 0) - (a.gpu?.count ?? 0) ||
      compareStrings(modelsOf(b.gpu), modelsOf(a.gpu)),
  );
  const typical: typeof byCount = [];
  let typicalCount = 0;
  for (const kind of byCount) {
    if (typicalCount >= typicalCoverage * total) break;
    typical.push(kind);
    typicalCount += kind.count;
  }
  return typical.map(({ milliCpu, gpu, count }) => ({
    share: count / total / (typicalCount / total),
    milliCpu,
    gpu,
  }));
}

function modelsOf(gpu: GpuRequest | undefined): string {
  return gpu?.models.join('|') ?? '';
}
