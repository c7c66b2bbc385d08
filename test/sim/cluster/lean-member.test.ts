import { afterAll, describe, expect, it } from 'vitest';

import { LeanMember } from '../../../sim/cluster/lean-member.ts';
import { World } from '../../../sim/engine/world.ts';
import { LocalEtcdClient } from '../../../src/etcd/client/local-client.ts';
import { noFaultPoints } from '../../../src/platform/fault-points.ts';
import { OsClock } from '../../../src/platform/os/os-clock.ts';
import { describeEtcdClient } from '../../etcd/client/etcd-client.compliance.ts';
import { engine } from '../engine/engine.ts';

const self = { id: '1', name: 'm0', peerUrls: [], clientUrls: [], learner: false };
const shared = new LeanMember({ clock: new OsClock(), faults: noFaultPoints }, self, '3.6.0');
afterAll(() => shared.stop());

describeEtcdClient('the client of a lean member', () => new LocalEtcdClient(shared));

describe('a lean member', () => {
  it('rejects a request that a full member would find too large', async () => {
    const put = new LocalEtcdClient(shared).put({ key: 'a', value: new Uint8Array(1.5 * 2 ** 20) });
    await expect(put).rejects.toThrow('etcdserver: request is too large');
  });

  it('retains acknowledged writes through a crash, and expires old and new leases', async () => {
    const world = new World({ seed: 1, engine });
    const host = world.addHost('server');
    const value = new Uint8Array(1);
    let member: LeanMember;
    host.boot(async (platform) => {
      member = new LeanMember(platform, self, '3.6.0', member);
      const etcd = new LocalEtcdClient(member);
      await etcd.put({ key: `leased-${host.epoch}`, value, lease: (await etcd.leaseGrant(5)).id });
      if (host.epoch > 1) return;
      await etcd.put({ key: 'acknowledged', value });
      void etcd.put({ key: 'pending', value });
      host.crash();
    });
    const keysAfter = async (forMillis: number) => {
      expect((await world.run({ forMillis })).failure).toBeUndefined();
      return member.store.range({ key: 'a', rangeEnd: 'z' }).value.kvs.map(({ key }) => key);
    };
    await keysAfter(1000);
    host.restart();
    expect(await keysAfter(4000)).toEqual(['acknowledged', 'leased-1', 'leased-2']);
    expect(await keysAfter(3000)).toEqual(['acknowledged']);
  });
});
