import { expect, it } from 'vitest';

import { describeQuorumRisk } from '../../src/host/admin/quorum-check.ts';

it.each([
  ['up', undefined],
  ['up down', undefined],
  ['up up learner', undefined],
  ['up up up', undefined],
  ['down up up', undefined],
  ['learner up down down', undefined],
  ['up up up up down', undefined],
  ['up up down', '1 of 3 servers working, and the API needs a quorum of 2: s2 does not respond'],
  ['up up down learner', '1 of 3'],
  ['up up isolated', 's2 has no leader'],
  ['up up behind', 's2 is behind'],
  ['up down down', '0 of 3'],
  ['up up up down', '2 of 4'],
  ['up up up down behind', 's3 does not respond, s4 is behind'],
  ['up', undefined, 'permanent'],
  ['up learner', undefined, 'permanent'],
  ['up up up', undefined, 'permanent'],
  ['up up', undefined, 'permanent'],
  ['up up down', 'removing s0 leaves 1 of 2 servers working', 'permanent'],
  ['down up down', 's2 does not respond', 'permanent'],
])('checks a stop of the first of the servers: %s', (text, expected, kind = 'restart') => {
  const states = text.split(' ');
  const members = states.map((state, i) => ({ name: `s${i}`, id: `id${i}`, votes: state !== 'learner' }));
  const statuses = states.map((state, i) =>
    state === 'down'
      ? undefined
      : {
          memberId: `id${i}`,
          leader: state === 'isolated' ? '0' : 'id1',
          raftAppliedIndex: state === 'behind' ? 99 : 100,
        },
  );
  expect(describeQuorumRisk('s0', members, statuses, 100, kind)).toEqual(
    expected && expect.stringContaining(expected),
  );
});
