import { expect, it } from 'vitest';

import { ClockVote } from '../../src/cluster/clocks/clock-vote.ts';
import { createFakePlatform } from '../client/fake-platform.ts';

const day = 86_400_000;

/** The other servers renew their Leases with clocks that are ahead by `offsets`. */
async function start(offsets) {
  const platform = createFakePlatform();
  const { clock } = platform;
  const world = { clock, vote: new ClockVote(platform), stoppedAt: Infinity, stop: new AbortController() };
  const list = async () =>
    offsets.map((offset, i) => ({
      metadata: {
        labels: { 'apiserver.kubernetes.io/identity': 'kube-apiserver', 'kubernetes.io/hostname': `s${i}` },
      },
      spec: { renewTime: new Date(Math.min(clock.wallMillis(), world.stoppedAt) + offset).toISOString() },
    }));
  void world.vote.run({ list }, world.stop.signal);
  await clock.advance(5000);
  return world;
}

it.each([
  [[], true],
  [[0, 0], true],
  [[50_000, 50_000], true],
  [[0, day], true],
  [[day], true],
  [[day, -day], true],
  [[day, day, 0], true],
  [[day, day], false],
  [[-day, -day + 30_000], false],
  [[day, day, day, 0], false],
])('beside clocks that are ahead by %j ms, a server may lead: %s', async (offsets, mayLead) => {
  const { vote, stop } = await start(offsets);
  expect(vote.mayLead()).toBe(mayLead);
  stop.abort();
});

it('does not count the Leases of servers that have stopped', async () => {
  const world = await start([day, day]);
  world.stoppedAt = world.clock.wallMillis();
  await world.clock.advance(40_000);
  expect(world.vote.mayLead()).toBe(true);
  world.stop.abort();
});
