import { sweep, type SweepOptions, type SweepReport } from '../../runner/sweep.ts';
import { scopeIn } from '../component-seeds.ts';
import { orderSeeds } from './seed-order.ts';
import type { AnySource } from './source.ts';

/** Like `sweep`, but also for components and the swarm. A swarm without a last seed is steered, and skips seeds. */
export function sweepAny(options: SweepOptions<AnySource>): Promise<SweepReport> {
  const { source, seeds } = options;
  if (source.type === 'file') return sweep(options, { script: 'swarm-worker' });
  return sweep(options, {
    script: 'swarm-worker',
    order: orderSeeds(source, seeds),
    scopeOf: ({ seed, component }) => (component === undefined ? scopeIn(source, seed) : 'component'),
  });
}
