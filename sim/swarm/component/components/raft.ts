import type { Component } from '../component.ts';
import { FaultyCluster } from '../raft/faulty-cluster.ts';
import { ProgressChecks } from '../raft/progress-checks.ts';
import type { Check } from '../raft/safety-checker.ts';
import { generateSettings, settingsSchema, type RaftSettings } from '../raft/settings.ts';
import { countSchema } from '../value-schemas.ts';

/** The moves of one step, which is the smallest part that shrinking can remove. */
const movesPerStep = 100;

/**
 * Runs the members of src/raft alone, without a store around them. The value of each step seeds its moves, so the
 * scenario alone determines the run.
 */
export const raftComponent: Component<RaftSettings> = {
  name: 'raft',
  calls: [],
  watches: [],
  limits: ['raft.pending-reads'],
  hasOwnFaults: true,
  durationsMillis: [30, 60, 120],
  settings: settingsSchema,
  actions: { moves: countSchema, heal: countSchema },
  generate(plan) {
    const { random, durationMillis } = plan;
    for (let at = 0; at < durationMillis; at++)
      plan.add(at, at === durationMillis - 1 ? 'heal' : 'moves', random.integer(2 ** 31));
    return generateSettings(random);
  },
  setUp(run, settings) {
    const check: Check = (...all) => run.check(...all);
    const cluster = new FaultyCluster(settings, check, (id, message) => run.log(`member-${id}`, message));
    const trace = (): void => {
      for (const { node } of cluster.members)
        run.world.trace('raft', undefined, `${node.term}/${node.lastIndex}`);
    };
    return {
      start: (_, signal) => new Promise((resolve) => signal.addEventListener('abort', () => resolve())),
      actions: {
        moves(seed: number) {
          cluster.move(seed, movesPerStep);
          trace();
        },
        heal(seed: number) {
          new ProgressChecks(cluster, check, seed).run();
          trace();
        },
      },
      settleMillis: () => 0,
      backoffMillisMax: 0,
      quietMillis: 0,
    };
  },
};
