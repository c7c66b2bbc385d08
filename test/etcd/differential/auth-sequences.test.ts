import { describe, expect, it } from 'vitest';

import { requires } from '../../requirements.ts';
import { oneOf, seedsUpTo } from '../../thorough.ts';
import { authSequence } from './auth-sequence.ts';
import { Pair } from './pair.ts';

const length = 300;
/** Set DRYDOCK_DIFFERENTIAL_SEEDS=FIRST-LAST to run other seeds, or to repeat one. */
const [first, last = first] = process.env['DRYDOCK_DIFFERENTIAL_SEEDS']?.split('-').map(Number) ?? [];
const seeds =
  first === undefined ? oneOf(seedsUpTo(3)) : Array.from({ length: last - first + 1 }, (_, i) => first + i);

describe('users, roles and permissions behave as in a real etcd', requires('etcd'), () => {
  it.each(seeds)(
    'seed %i',
    async (seed) => {
      const pair = await Pair.start(`auth seed ${seed}`);
      try {
        await pair.run(authSequence(seed, length));
        expect(pair.comparisons).toBeGreaterThan(length / 2);
      } finally {
        await pair.close();
      }
    },
    120_000,
  );
});
