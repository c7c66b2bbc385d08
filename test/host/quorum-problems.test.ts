import { expect, it } from 'vitest';

import {
  lastSpareProblems,
  withoutConsequences,
  withoutLostServers,
} from '../../src/host/admin/quorum-problems.ts';
import { reportLostAddress } from '../../src/host/server/lost-address.ts';
import { LastingErrors, retriedRemedy } from '../../src/platform/lasting-errors.ts';
import { createFakePlatform } from '../client/fake-platform.ts';

it.each([
  ['www', 0],
  ['wws', 1],
  ['wwh', 1],
  ['wwwws', 0],
  ['wwwss', 1],
  ['w', 0],
])('warns of the last spare server among %s: %i', (states, count) => {
  const servers = [...states].map((state, i) => ({
    name: `s${i}`,
    role: state === 's' ? 'silent' : 'follower',
    isStalled: state === 'h',
  }));
  expect(lastSpareProblems(servers)).toHaveLength(count);
});

it('keeps the causes of an unavailable API, and counts its consequences', () => {
  const api = { what: 'API', verdict: 'failed', found: 'unavailable', remedy: 'start a majority' };
  const disk = { what: 'disk', verdict: 'lacking', remedy: 'free space' };
  const retries = [{ what: 'kubelet', remedy: retriedRemedy }, { what: 'tunnel' }];
  expect(withoutConsequences([api, disk, ...retries])).toEqual([
    { ...api, found: expect.stringMatching(/^unavailable; 2 errors/) },
    disk,
  ]);
  expect(withoutConsequences([api, { what: 'clock', verdict: 'failed' }])[0].remedy).toBe(
    'correct the clock first',
  );
});

it.each([
  ['has lost its address', [true, false], 0, 1],
  ['has booted with another address', [false], 9000, 1],
  ['is behind NAT', [false], 0, 0],
  ['has its address', [true], 9000, 0],
])('reports the address of a server that %s', async (_, owned, silentMillis, count) => {
  const { clock } = createFakePlatform();
  const lastingErrors = new LastingErrors(clock);
  const store = { contacts: async () => ({ peers: [{ silentMillis }, { silentMillis }] }) };
  const isOwn = async () => (owned.length > 1 ? owned.shift() : owned[0]);
  void reportLostAddress(
    { clock, lastingErrors },
    '192.0.2.1',
    () => store,
    new AbortController().signal,
    isOwn,
  );
  await clock.advance(30_000);
  expect(lastingErrors.list()).toHaveLength(count);
});

it.each([
  ['Unknown', ['node', 'store']],
  ['True', ['node', 'server', 'store', 'store']],
])('reports the connections to a silent server whose node is Ready=%s', (status, expected) => {
  const problems = [
    { what: 'node', host: 'a', found: 'not Ready' },
    { what: 'server', host: 'a', found: 'not examined' },
    { what: 'store', host: 'b', found: 'connection to 10.0.0.1:2380 failed' },
    { what: 'store', host: 'b', found: 'connection to 10.0.0.12:2380 failed' },
  ];
  const node = { metadata: { name: 'a' }, status: { conditions: [{ type: 'Ready', status }] } };
  const kept = withoutLostServers(
    problems,
    [{ name: 'a', role: 'silent', address: '10.0.0.1:6443' }],
    [node],
  );
  expect(kept.map(({ what }) => what)).toEqual(expected);
});
