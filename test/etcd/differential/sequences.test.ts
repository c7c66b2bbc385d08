import { describe, expect, it } from 'vitest';

import { requires } from '../../requirements.ts';
import { oneOf, seedsUpTo } from '../../thorough.ts';
import { authEnabledSequence } from './auth-enabled-sequence.ts';
import { Pair } from './pair.ts';
import { dataSequence } from './sequence.ts';

const length = 120;
/** Set DRYDOCK_DIFFERENTIAL_SEEDS=FIRST-LAST to run other seeds, or to repeat one. */
const [first, last = first] = process.env['DRYDOCK_DIFFERENTIAL_SEEDS']?.split('-').map(Number) ?? [];
const seeds =
  first === undefined ? oneOf(seedsUpTo(4)) : Array.from({ length: last - first + 1 }, (_, i) => first + i);

const kinds = {
  data: { sequence: dataSequence, flags: [] },
  'data with auth enabled': { sequence: authEnabledSequence, flags: ['--bcrypt-cost', '4'] },
};

describe.each(Object.entries(kinds))(
  'random sequences of %s',
  requires('etcd'),
  (kind, { sequence, flags }) => {
    it.concurrent.each(seeds)(
      'get the same responses as from a real etcd, seed %i',
      async (seed) => {
        const pair = await Pair.start(`${kind} seed ${seed}`, { options: { flags } });
        try {
          await pair.run(sequence(seed, length));
          await pair.compareHashes();
          expect(pair.comparisons).toBeGreaterThan(length / 2);
        } finally {
          await pair.close();
        }
      },
      120_000,
    );
  },
);
