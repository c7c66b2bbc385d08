import { expect, it } from 'vitest';

import { World } from '../../../sim/engine/world.ts';
import { must } from '../../../src/base/assert.ts';
import { emptyBytes } from '../../../src/base/bytes.ts';
import { engine } from '../../sim/engine/engine.ts';
import { ServedCluster } from '../served-cluster.ts';

it('serves no client after a restart until it has caught up with what it served before', async () => {
  const world = new World({ seed: 1, engine });
  const cluster = new ServedCluster(world);
  const until = async (what: string, condition: () => boolean): Promise<void> => {
    const { reason, failure } = await world.run({ until: condition, forMillis: 20_000 });
    if (failure !== undefined) throw failure.error;
    expect(reason, what).toBe('until');
  };
  await until('all members are serving', () => cluster.ready);
  const follower = must(cluster.hosts.find((host) => host !== cluster.leader));
  let written = 0;
  const { member } = must(cluster.service(must(cluster.leader)));
  world.schedule(0, 'writes', () => {
    for (let i = 0; i < 50; i++) {
      const request = { key: `k${i}`, value: emptyBytes };
      void member.propose({ type: 'put', request }).then(() => written++);
    }
  });
  const followerRevision = (): number => must(cluster.service(follower)).member.store.revision;
  await until('the follower has all writes', () => written === 50 && followerRevision() === 51);
  // Applied entries need not be in the backend yet. The log has them, but does not record that they are
  // committed.
  follower.crash();
  for (const host of cluster.hosts) if (host !== follower) world.cut(host, follower);
  follower.restart();
  await world.run({ forMillis: 5000 });
  expect(cluster.service(follower)).toBeUndefined();
  world.healAll();
  await until('the follower is serving again', () => cluster.service(follower) !== undefined);
  expect(followerRevision()).toBe(51);
});
