import type { Component } from '../component.ts';
import { InterleavedStore, moveWeights, type KeyspaceSettings } from '../keyspace/interleaved-store.ts';
import { countSchema, keysSchema, positiveSchema } from '../value-schemas.ts';

/** The moves of one step, which is the smallest part that shrinking can remove. */
const movesPerStep = 20;

/**
 * Runs src/mvcc alone, against the reference model of requests. In a store, a sliced operation pauses too briefly to
 * meet a compaction or a slow watcher often.
 */
export const keyspaceComponent: Component<KeyspaceSettings> = {
  name: 'keyspace',
  calls: [],
  watches: [],
  limits: ['mvcc.'],
  hasOwnFaults: true,
  durationsMillis: [20, 50],
  settings: {
    keys: positiveSchema,
    sliceUnits: positiveSchema,
    weights: keysSchema({
      ...Object.fromEntries(Object.keys(moveWeights).map((move) => [move, countSchema])),
      write: positiveSchema,
    }),
  },
  actions: { moves: countSchema },
  generate(plan) {
    const { random } = plan;
    for (let at = 0; at < plan.durationMillis; at++) plan.add(at, 'moves', random.integer(2 ** 31));
    const weights = Object.entries(moveWeights).map(([move, weight]) => [
      move,
      weight * random.pick(move === 'write' ? [1] : [0, 1, 1, 1, 3]),
    ]);
    return {
      keys: random.pick([3, 12, 12, 60, 200]),
      sliceUnits: random.pick([1, 2, 8, 1000]),
      weights: Object.fromEntries(weights) as KeyspaceSettings['weights'],
    };
  },
  setUp(run, settings) {
    const store = new InterleavedStore(run, settings);
    return {
      start: (_, signal) => new Promise((resolve) => signal.addEventListener('abort', () => resolve())),
      actions: {
        moves(seed: number) {
          store.move(seed, movesPerStep);
          run.world.trace('keyspace', undefined, store.model.revision);
        },
      },
      settleMillis: () => 0,
      backoffMillisMax: 0,
      quietMillis: 0,
    };
  },
};
