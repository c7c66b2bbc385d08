import { expect, it, onTestFinished } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { EtcdProcess, freePorts } from './etcd-process.ts';
import { eventually } from './etcd-tools.ts';
import { describeRecorded, type Etcdctl } from './etcdctl.ts';

/** Compares etcdctl's cluster commands on three members with a real etcd. */

describeRecorded('cluster', { members: 3 }, (etcdctl) => {
  const all = '--endpoints=$endpoint0,$endpoint1,$endpoint2';

  it('endpoints', async () => {
    await etcdctl.prepare('put k v', 'put k w', 'put other v', 'del other');
    await etcdctl.expectSame(
      { run: 'endpoint health --cluster', unordered: true },
      { run: `endpoint health ${all}`, unordered: true },
      { run: `endpoint health ${all},$closed --command-timeout=2s`, unordered: true },
      { run: `endpoint hashkv ${all}`, unordered: true },
      { run: `endpoint hashkv --rev=3 ${all}`, unordered: true },
      { run: 'endpoint hashkv --cluster --rev=9999', unordered: true },
      { run: `defrag ${all}` },
      { run: 'defrag --cluster', unordered: true },
      { run: 'member list', unordered: true },
      { run: 'member list -w fields', unordered: true },
      `get k ${all}`,
      'get k --endpoints=$endpoint2',
      'get k --endpoints=$endpoint1 --consistency=s',
      'put k x --endpoints=$endpoint2',
      'get k --endpoints=$closed,$endpoint1',
    );
    const { stdout } = await etcdctl.run({ run: `endpoint status ${all} -w json` });
    const found = JSON.parse(stdout.toString().replace(/:(\d{16,})/g, ':"$1"')) as {
      Status: { header: { member_id: string }; leader: string; isLearner?: boolean };
    }[];
    expect(new Set(found.map(({ Status }) => Status.leader)).size).toBe(1);
  });

  it('move-leader', async () => {
    await bindLeader(etcdctl);
    await etcdctl.expectSame(
      'move-leader $idnext --endpoints=$endpointnext',
      'move-leader 1234 --endpoints=$endpointleader',
      // etcdctl looks for the leader among the endpoints before it sends the request.
      `move-leader $idnext ${all}`,
    );
    const next = etcdctl.names.get('idnext');
    await eventually('the next member to become leader', async () => {
      await bindLeader(etcdctl);
      expect(etcdctl.names.get('idleader')).toBe(next);
    });
    await etcdctl.expectSame('put k moved', 'get k');
    for (const name of ['leader', 'next']) {
      for (const key of [`id${name}`, `id${name}.decimal`, `endpoint${name}`]) etcdctl.names.delete(key);
    }
  });

  it('member', async () => {
    const ports = await freePorts();
    etcdctl.names.set('newpeer', `127.0.0.1:${ports.peer}`);
    etcdctl.names.set('newclient', `127.0.0.1:${ports.client}`);
    const id = /Member\s+(\w+) added/;
    // Both implementations require 5 s of connectivity to all members before a reconfiguration.
    await eventually(`${etcdctl.flavour} to be healthy`, async () => {
      const { stderr } = await etcdctl.run({ run: 'member add learner --peer-urls=http://$peer1' });
      expect(stderr).not.toContain('unhealthy cluster');
    });
    await etcdctl.expectSame('member add learner --peer-urls=http://$peer1');
    await etcdctl.expectSame({
      unordered: true,
      run: 'member add learner --learner --peer-urls=http://$newpeer',
      bind: { learner: id },
    });
    await etcdctl.expectSame(
      'member add second --learner --peer-urls=http://$closed',
      'member promote $learner',
      'member promote 1234',
      'member promote $id0',
      { run: 'member list', unordered: true },
      { run: 'member list -w json', unordered: true },
    );
    const initialCluster = [
      ...etcdctl.members.map((member) => `${member.name}=${member.peerUrl}`),
      `learner=http://127.0.0.1:${ports.peer}`,
    ].join(',');
    const learner = await EtcdProcess.create({
      flavour: etcdctl.flavour,
      name: 'learner',
      ports,
      initialCluster,
      initialClusterState: 'existing',
    });
    onTestFinished(() => learner.close());
    await learner.start();
    await etcdctl.expectSame('get k --endpoints=$newclient --consistency=s');
    // etcd 3.5 returns `Unavailable`, which its clients keep retrying. Later releases and drydock do not.
    const unsupported = [
      'get k',
      'put k x',
      'del k',
      'watch k',
      'member list',
      'user list',
      'alarm list',
      'endpoint health',
      'lease list',
      'lease grant 9',
      'compaction 2',
      'defrag',
      'endpoint hashkv',
    ];
    for (const run of etcdctl.flavour === 'drydock' ? unsupported : []) {
      const { code, stderr } = await etcdctl.run({ run: `${run} --endpoints=$newclient` });
      expect.soft(stderr, run).toContain('etcdserver: rpc not supported for learner');
      expect.soft(code, run).not.toBe(0);
    }
    const { stdout } = await etcdctl.run({ run: 'endpoint status -w json --endpoints=$newclient' });
    expect(stdout.toString()).toContain('"isLearner":true');
    await eventually('the learner to have caught up', async () => {
      const { code, stderr } = await etcdctl.run({ run: 'member promote $learner' });
      if (!stderr.includes('can only promote a learner member')) expect(code, stderr).toBe(0);
    });
    await etcdctl.expectSame(
      'member promote $learner',
      { run: 'member list', unordered: true },
      'put k promoted --endpoints=$newclient',
      'get k --endpoints=$newclient',
      'member update $learner --peer-urls=http://$peer1',
      'member update 1234 --peer-urls=http://$newpeer',
      'member update $learner --peer-urls=http://$newpeer',
      'member remove 1234',
      'member remove $learner',
      'member remove $learner',
      { run: 'member list', unordered: true },
      'put k after',
    );
  });
});

/**
 * Binds `$idleader`, `$endpointleader`, `$idnext` and `$endpointnext` to the leader and the member after it.
 */
async function bindLeader(etcdctl: Etcdctl): Promise<void> {
  const endpoints = etcdctl.members.map(({ endpoint }) => endpoint).join(',');
  const { stdout } = await etcdctl.run({ run: `endpoint status -w json --endpoints=${endpoints}` });
  const found = JSON.parse(stdout.toString().replace(/:(\d{16,})/g, ':"$1"')) as {
    Endpoint: string;
    Status: { header: { member_id: string }; leader: string };
  }[];
  const at = found.findIndex(({ Status }) => Status.header.member_id === Status.leader);
  for (const [name, one] of [
    ['leader', must(found[at])],
    ['next', must(found[(at + 1) % found.length])],
  ] as const) {
    etcdctl.nameId(`id${name}`, one.Status.header.member_id);
    etcdctl.names.set(`endpoint${name}`, one.Endpoint);
  }
}
