import { cube } from '../../../base/cube.ts';
import type { JobInfo } from '../queue-policy.ts';
import { oneOf } from './parameters.ts';
import { processorsOf } from './sizes.ts';

/** An order of waiting jobs. The job with the lowest key goes first. */
export interface Order {
  /** Whether the key depends on the time waited. */
  readonly ages: boolean;
  key(job: JobInfo, runSeconds: number, waitSeconds: number): number;
}

/** Keeps UNICEP's key finite for a job that has one processor, and non-zero for one that has not waited. */
const tiny = 1e-15;

const orders = {
  fcfs: { ages: false, key: () => 0 },
  sjf: { ages: false, key: (_, run) => run },
  priority: { ages: false, key: (job) => -job.priority },
  // WFP3 and UNICEP are from Tang, Lan, Desai and Buettner (Cluster 2009).
  wfp3: { ages: true, key: (job, run, wait) => -cube(wait / run) * processorsOf(job) },
  unicep: {
    ages: true,
    key: (job, run, wait) => -(wait + tiny) / (Math.log2(Math.max(1, processorsOf(job)) + tiny) * run),
  },
  // F1 is from Carastan-Santos and de Camargo (SC'17).
  f1: {
    ages: false,
    key: (job, run) =>
      Math.log10(run) * processorsOf(job) + 870 * Math.log10(Math.max(1, job.submitMillis / 1000)),
  },
} satisfies Record<string, Order>;

export function orderNamed(name: string): Order {
  return orders[oneOf('order', name, Object.keys(orders) as (keyof typeof orders)[])];
}

export function keyAt(order: Order, job: JobInfo, runMillis: number, nowMillis: number): number {
  return order.key(job, runMillis / 1000, (nowMillis - job.submitMillis) / 1000);
}
