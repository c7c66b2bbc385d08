import { sweep, type SweepOptions, type SweepReport } from '../runner/sweep.ts';
import { scopeIn } from '../swarm/component-seeds.ts';
import { orderSeeds } from '../swarm/runner/seed-order.ts';
import type { AnySource } from './source.ts';

/** Like `sweep`, but also for components and the swarm. A swarm without a last seed is steered, and skips seeds. */
export function sweepAny(options: SweepOptions<AnySource>): Promise<SweepReport> {
  const { source, seeds } = options;
  if (source.type === 'file') return sweep(options, { script: 'dispatch-worker' });
  return sweep(options, {
    script: 'dispatch-worker',
    order: orderSeeds(source, seeds),
    scopeOf: ({ seed, component }) => (component === undefined ? scopeIn(source, seed) : 'component'),
  });
}
