import { expect, it } from 'vitest';

import { CoreDriver } from './core-driver.ts';
import { FakeCluster } from './jobs/fake-cluster.ts';
import { node } from './objects.ts';

const whole = { requests: { cpu: '4' } };

function suspect(name, options) {
  const plain = node(name, options);
  const conditions = ['drydock.dev/Suspect', 'Ready'].map((type) => ({ type, status: 'True' }));
  return { type: 'node', node: { ...plain, status: { ...plain.status, conditions } } };
}

it('binds no pod to a suspect node until it returns, whatever the pod tolerates', () => {
  const world = new CoreDriver();
  world.send(suspect('a'));
  world.pod('p', { tolerations: [{ operator: 'Exists' }] });
  expect(world.decide()).toEqual([expect.stringContaining('1 node(s) were suspect')]);
  world.node('a');
  expect(world.decide()).toEqual(['p → a']);
});

it('preempts for a pod that fits on a suspect node only once that node is tainted', () => {
  const world = new CoreDriver();
  world.send(suspect('a'));
  world.node('b');
  world.pod('low', { ...whole, nodeName: 'b' });
  world.pod('high', { ...whole, priority: 10 });
  expect(world.decide()).toEqual([expect.stringMatching(/^high: /)]);
  world.send(suspect('a', { taints: [{ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' }] }));
  expect(world.decide()).toContain('high evicts low');
});

it('lets a queue policy that places all jobs again neither stop nor start one on a suspect node', () => {
  const cluster = new FakeCluster(() => ({
    schedule(pass) {
      for (const job of pass.running) pass.preempt(job);
      for (const job of [...pass.running, ...pass.pending]) pass.start(job);
    },
  }));
  cluster.create('old');
  cluster.run().send(suspect('a'));
  cluster.create('new');
  expect(cluster.run(20_000).bound).toEqual(['old@a']);
  cluster.send({ type: 'node', node: node('a') });
  expect(cluster.run(20_000).bound).toEqual(['old@a', 'new@a']);
});
