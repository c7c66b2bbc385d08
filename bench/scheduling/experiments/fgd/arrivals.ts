import { assert } from '../../../../src/base/assert.ts';
import { GoRandom } from './go-random.ts';

/** What a pod asks of GPUs, in thousandths: of each, and of all. */
export interface GpuDemand {
  readonly eachMilli: number;
  readonly totalMilli: number;
}

/** The random part of one run. */
export interface Arrivals {
  /** Pods in the order in which they come, as indices into those of the trace; one may come again. */
  readonly order: readonly number[];
  /** For each node its rank: of equally good nodes the one with the lowest is taken. */
  readonly nodeRanks: readonly number[];
}

/**
 * Monte-Carlo workload inflation (ATC'23, section 6.1): pods come in random order, and then more of them, drawn
 * anew, until they have asked for `demandRatio` of the GPUs; of a trace that asks for more some are left out. The
 * same seed gives what it gave the authors, draw by draw. Pods and nodes are in name order.
 */
export function drawArrivals(
  seed: number,
  pods: readonly GpuDemand[],
  nodeCount: number,
  demandMilli: number,
): Arrivals {
  const random = new GoRandom(seed);
  // Their program names its run first.
  random.int63();
  const order = [...pods.keys()];
  random.shuffle(order);
  let asked = 0;
  for (const { totalMilli } of pods) asked += totalMilli;
  assert(asked > 0, 'some pod asks for a GPU');
  if (asked > demandMilli) {
    while (asked > demandMilli) {
      const [left] = order.splice(random.intn(order.length), 1);
      asked -= pods[left!]!.totalMilli;
    }
  } else if (asked < demandMilli) {
    for (;;) {
      const index = random.intn(pods.length);
      const { eachMilli, totalMilli } = pods[index]!;
      // They look at one GPU here, whatever the pod's number of GPUs.
      if (asked + eachMilli > demandMilli) break;
      asked += totalMilli;
      order.push(index);
    }
  }
  // The scheduler's informers start in between and spread their first requests at random.
  for (let i = 0; i < 10; i++) random.int63();
  return { order, nodeRanks: random.perm(nodeCount) };
}
