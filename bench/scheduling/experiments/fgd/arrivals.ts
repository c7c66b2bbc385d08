import { assert } from '../../../../src/base/assert.ts';
import { GoRandom } from './go-random.ts';

/** A pod's GPU request in thousandths of a GPU: per device, and in total. */
export interface GpuDemand {
  readonly eachMilli: number;
  readonly totalMilli: number;
}

/** The random part of one run. */
export interface Arrivals {
  /** The pods in order of arrival, as indices into the trace's pods. An index may repeat. */
  readonly order: readonly number[];
  /** The rank of each node. Among nodes with equal scores, the lowest rank wins. */
  readonly nodeRanks: readonly number[];
}

/**
 * Generates arrivals by Monte Carlo workload inflation (ATC'23, section 6.1). The pods arrive in random
 * order, followed by randomly sampled ones until they request `demandMilli` in total. If the trace already
 * requests more, random pods are removed. A seed gives exactly the sequence that it gave the authors. Pods
 * and nodes must be sorted by name.
 */
export function generateArrivals(
  seed: number,
  pods: readonly GpuDemand[],
  nodeCount: number,
  demandMilli: number,
): Arrivals {
  const random = new GoRandom(seed);
  // The authors' program uses the first random number to name its run.
  random.int63();
  const order = [...pods.keys()];
  random.shuffle(order);
  let requested = 0;
  for (const { totalMilli } of pods) requested += totalMilli;
  assert(requested > 0, 'at least one pod must request a GPU');
  if (requested > demandMilli) {
    while (requested > demandMilli) {
      const [removed] = order.splice(random.intn(order.length), 1);
      requested -= pods[removed!]!.totalMilli;
    }
  } else if (requested < demandMilli) {
    for (;;) {
      const index = random.intn(pods.length);
      const { eachMilli, totalMilli } = pods[index]!;
      // The authors' program counts only one GPU here, regardless of how many the pod requests.
      if (requested + eachMilli > demandMilli) break;
      requested += totalMilli;
      order.push(index);
    }
  }
  // In the authors' program, the scheduler's informers start here and consume random numbers for jitter.
  for (let i = 0; i < 10; i++) random.int63();
  return { order, nodeRanks: random.perm(nodeCount) };
}
