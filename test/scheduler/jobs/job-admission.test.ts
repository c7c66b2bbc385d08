import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { gangLabels } from '../../../src/scheduler/cycle/gang.ts';
import { jobAnnotations } from '../../../src/scheduler/jobs/annotations.ts';
import { topology } from '../../../src/scheduler/jobs/policies/topology.ts';
import type { JobInfo, Pass, QueuePolicy } from '../../../src/scheduler/jobs/queue-policy.ts';
import { node } from '../objects.ts';
import { propertyRuns } from '../../thorough.ts';
import { FakeCluster } from './fake-cluster.ts';

const fcfs = (): QueuePolicy => ({ blocking: true });
const cpu = (cores: number) => ({ requests: { cpu: `${cores}` } });
const estimate = (seconds: number) => ({ annotations: { [jobAnnotations.estimate]: `${seconds}` } });

/** Runs the jobs with the shortest estimates, and preempts the others. */
const shortestFirst = (seen?: (pass: Pass) => void) => (): QueuePolicy => ({
  schedule(pass) {
    seen?.(pass);
    for (const job of pass.running) pass.preempt(job);
    const jobs = [...pass.running, ...pass.pending];
    for (const job of jobs.toSorted((a, b) => a.estimateMillis - b.estimateMillis || a.sequence - b.sequence))
      pass.start(job);
  },
});

describe('a queue policy on a cluster', () => {
  it('queues a gang again whose only bound pod was replaced', () => {
    const cluster = new FakeCluster(fcfs);
    cluster.create('gang', { podCount: 2, ...cpu(3) });
    cluster.bind('gang-0', 'a');
    cluster.run().remove('gang-0');
    cluster.create('gang', { podCount: 2, ...cpu(3) }, 1);
    cluster.send({ type: 'node', node: node('b') });
    expect(cluster.run(20_000).bound).toHaveLength(2);
  });

  it('shows a deleted node to the policy until its jobs have stopped', () => {
    let names: string[] = [];
    const schedule = (pass: Pass) => {
      names = pass.nodes.map(({ name }) => name);
      for (const job of pass.running) pass.trial(() => pass.preempt(job));
      for (const job of pass.pending) if (!pass.start(job, [{ node: 'a', podCount: 1 }])) pass.start(job);
    };
    const cluster = new FakeCluster(() => ({ schedule }), ['a', 'b']);
    cluster.create('old');
    cluster.run().send({ type: 'node-gone', name: 'a' });
    cluster.create('new');
    expect([cluster.run().bound, names]).toEqual([
      ['old@a', 'new@b'],
      ['a', 'b'],
    ]);
    cluster.remove('old');
    cluster.run();
    expect(names).toEqual(['b']);
  });

  it('rejects a placement that changes the requests of pods', () => {
    const cluster = new FakeCluster(() => ({
      place: () => [{ node: 'a', podCount: 1, requests: { milliCpu: 1000 } }],
    }));
    cluster.create('same');
    expect(cluster.run().bound).toEqual(['same@a']);
    cluster.create('other', cpu(2));
    expect(() => cluster.run()).toThrow('cannot change the requests of pods');
  });

  it('lets a policy try to return a job to a node that was deleted', () => {
    const results: boolean[] = [];
    const cluster = new FakeCluster(() => ({
      schedule(pass) {
        for (const job of pass.pending) pass.start(job);
        for (const job of pass.running) {
          const { placement } = job;
          pass.preempt(job);
          results.push(pass.start(job, placement));
        }
      },
    }));
    cluster.create('job');
    cluster.run().send({ type: 'node-gone', name: 'a' });
    cluster.run();
    expect(results.at(-1)).toBe(false);
  });

  it("offers `place` other candidates if its choice violates the gang's anti-affinity", () => {
    const cluster = new FakeCluster(() => topology.create(topology.parameters), []);
    for (const name of ['a', 'b']) cluster.send({ type: 'node', node: node(name, { labels: { name } }) });
    const terms = [{ labelSelector: { matchLabels: gangLabels('gang', 2) }, topologyKey: 'name' }];
    const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: terms } };
    cluster.create('gang', { podCount: 2, affinity });
    expect(cluster.run().bound).toEqual(['gang-0@a', 'gang-1@b']);
  });

  it('holds pods until the policy starts their job, and reports why they wait', () => {
    const cluster = new FakeCluster(fcfs).run();
    cluster.create('z-first', cpu(2));
    cluster.create('huge', cpu(5));
    cluster.create('gang', { podCount: 3 });
    cluster.create('incomplete', { podCount: 2 }, 1);
    cluster.create('a-last');
    expect(cluster.run().bound).toEqual(['z-first@a']);
    expect(cluster.messages.get('a-last')).toBe('job default/a-last waits in the queue of policy mine');
    expect(cluster.messages.get('huge')).toMatch(
      /would not fit even if no other job ran: .*Insufficient cpu/,
    );
    expect(cluster.messages.get('incomplete-0')).toBe('job default/incomplete waits until it has 2 pods');
    cluster.remove('z-first');
    expect(cluster.run().bound).toEqual(['gang-0@a', 'gang-1@a', 'gang-2@a', 'a-last@a']);
  });

  it('places system pods without the policy, and counts their requests', () => {
    let capacity = 0;
    const cluster = new FakeCluster(() => ({ schedule: (pass) => void (capacity = pass.capacity.cpus) }));
    cluster.create('held');
    cluster.create('daemon', { owner: 'DaemonSet' });
    cluster.create('dns', { priority: 2_000_000_000 });
    expect(cluster.run().bound).toEqual(['daemon@a', 'dns@a']);
    expect(capacity).toBe(2);
  });

  it('preempts a gang as a whole, waits for it to leave, and continues it when its pods come back', () => {
    let long: JobInfo | undefined;
    const cluster = new FakeCluster(shortestFirst((pass) => (long ??= pass.submitted[0])));
    cluster.create('long', { podCount: 4, ...estimate(100) });
    cluster.run(10_000).create('short', estimate(1));
    expect(cluster.run(1000).bound).toEqual(['long-0@a!', 'long-1@a!', 'long-2@a!', 'long-3@a!']);
    cluster.remove('long-0', 'long-1', 'long-2', 'long-3');
    cluster.create('long', { podCount: 4, ...estimate(100) });
    expect(cluster.run(1000).bound).toEqual(['short@a']);
    cluster.remove('short');
    expect(cluster.run(1000).bound).toEqual(['long-0@a', 'long-1@a', 'long-2@a', 'long-3@a']);
    expect(long).toMatchObject({ state: 'running', attainedMillis: 11_000, restarts: 1 });
  });

  it('binds a gang whose spread constraint needs several domains', () => {
    const cluster = new FakeCluster(fcfs, []);
    for (const zone of ['a', 'b']) cluster.send({ type: 'node', node: node(zone, { labels: { zone } }) });
    const labelSelector = { matchLabels: gangLabels('gang', 4) };
    cluster.create('gang', {
      podCount: 4,
      topologySpreadConstraints: [
        { topologyKey: 'zone', maxSkew: 1, minDomains: 2, whenUnsatisfiable: 'DoNotSchedule', labelSelector },
      ],
    });
    expect(cluster.run().bound).toEqual(['gang-0@a', 'gang-1@b', 'gang-2@a', 'gang-3@b']);
  });

  describe.each([
    ['fcfs', fcfs],
    ['topology', () => topology.create(topology.parameters)],
  ])('a gang whose last pod fits only in zone a, under %s', (_, policy) => {
    const term = {
      topologyKey: 'zone',
      labelSelector: { matchExpressions: [{ key: 'x', operator: 'DoesNotExist' }] },
    };
    const spread = {
      topologySpreadConstraints: [{ ...term, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }],
    };
    const apart = {
      affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } },
    };

    it.each([
      ['spread', { podCount: 2, ...spread }, ['gang-0@b', 'gang-1@a']],
      ['spread on full nodes', { podCount: 3, ...cpu(2), ...spread }, ['gang-0@b', 'gang-1@b', 'gang-2@a']],
      ['anti-affinity', { podCount: 2, ...apart }, ['gang-0@b', 'gang-1@a']],
    ])('starts with %s', (_name, job, bound) => {
      const cluster = new FakeCluster(policy, []);
      const taints = [{ key: 'reserved', effect: 'NoSchedule' }];
      cluster.send({ type: 'node', node: node('a', { labels: { zone: 'a' }, allocatable: { cpu: '2' } }) });
      cluster.send({ type: 'node', node: node('b', { labels: { zone: 'b' }, taints }) });
      cluster.create('gang', { ...job, tolerations: taints }, job.podCount - 1);
      cluster.create('gang', job, 1);
      expect(cluster.run().bound).toEqual(bound);
    });
  });

  it('repeats a deletion that failed', () => {
    const cluster = new FakeCluster(shortestFirst());
    cluster.create('long', { ...cpu(4), ...estimate(100) });
    cluster.run().create('short', estimate(1));
    cluster.isDown = true;
    cluster.run(1000).isDown = false;
    expect(cluster.run(60_000).deletions).toEqual(['long', 'long']);
  });

  it('cancels a preempted job whose pods never come back', () => {
    const cluster = new FakeCluster(shortestFirst());
    cluster.create('long', { ...cpu(4), ...estimate(100), owner: 'Job' });
    cluster.run().create('short', estimate(1));
    cluster.create('longest', estimate(200));
    cluster.run().remove('long');
    cluster.run().remove('short');
    cluster
      .run()
      .remove(...cluster.bound.filter((each) => each.endsWith('!')).map((each) => each.split('@')[0]!));
    cluster.create('later', estimate(300));
    expect(cluster.run(1000).bound).toEqual([]);
    expect(cluster.run(120_000).bound).toEqual(['later@a']);
  });

  it('does not wait for a job that completed just as it was preempted', () => {
    let long: JobInfo | undefined;
    const cluster = new FakeCluster(shortestFirst((pass) => (long ??= pass.submitted[0])));
    cluster.create('long', { podCount: 4, ...estimate(100) });
    cluster.run().create('short', estimate(1));
    for (const each of cluster.run().pods.values())
      if (each.metadata.deletionTimestamp) cluster.put({ ...each, status: { phase: 'Succeeded' } });
    cluster.create('later', estimate(300));
    cluster.run().remove('short');
    expect(cluster.run().bound).toContain('later@a');
    expect(long!.state).toBe('completed');
  });

  it('gives the replacement of a lost pod its place in the running gang', () => {
    const cluster = new FakeCluster(fcfs).run();
    cluster.create('gang', { podCount: 4 });
    cluster.create('next');
    cluster.run().remove('gang-1');
    cluster.run(1000).create('gang', { podCount: 4 }, 1);
    expect(cluster.run().bound).toEqual(['gang-0@a', 'gang-2@a', 'gang-3@a', 'gang-1@a']);
  });

  it('schedules the pods beyond the minimum of a gang one by one, after the gang', () => {
    const cluster = new FakeCluster(fcfs).run();
    cluster.create('gang', { podCount: 3 }, 5);
    expect(cluster.run().bound).toEqual(['gang-0@a', 'gang-1@a', 'gang-2@a', 'gang-3@a']);
  });

  it('recovers the running jobs and the order of the queue after a failover', () => {
    let running: readonly JobInfo[] = [];
    const cluster = new FakeCluster(() => ({
      blocking: true,
      admit: (_, pass) => !!(running = pass.running),
    }));
    cluster.create('running', { podCount: 4, annotations: { [jobAnnotations.tenant]: 'ml' } });
    cluster.run(1000).create('z-older', cpu(4));
    cluster.run(1000).create('a-younger', cpu(4));
    cluster.run(1000).failOver();
    cluster.run();
    expect(running).toMatchObject([
      { name: 'default/running', tenant: 'ml', podCount: 4, attainedMillis: 3000 },
    ]);
    cluster.remove('running-0', 'running-1', 'running-2', 'running-3');
    expect(cluster.run().bound).toEqual(['z-older@a']);
  });

  it('completes a gang that an earlier scheduler bound in part', () => {
    const cluster = new FakeCluster(fcfs);
    cluster.create('a-other', cpu(2));
    cluster.create('gang', { podCount: 3 });
    cluster.bind('gang-0', 'a');
    expect(cluster.run().bound).toEqual(['gang-0@a', 'gang-1@a', 'gang-2@a']);
  });

  it('places a started job again if its node disappears before it is bound', () => {
    const cluster = new FakeCluster(fcfs, ['a', 'b']);
    cluster.isDown = true;
    cluster.create('job');
    cluster.run().send({ type: 'node-gone', name: 'a' });
    cluster.isDown = false;
    expect(cluster.run(10_000).bound).toEqual(['job@b']);
  });

  it("scales the policy's clock and timer", () => {
    const schedule = (pass: Pass) => {
      if (pass.nowMillis < 60_000) pass.wakeAt(60_000);
      else for (const job of pass.pending) pass.start(job);
    };
    const cluster = new FakeCluster(() => ({ schedule }), ['a'], 100);
    cluster.create('job');
    expect(cluster.run(599).bound).toEqual([]);
    expect(cluster.run(2).bound).toEqual(['job@a']);
  });

  it('warns of an invalid annotation, and still runs the job', () => {
    const cluster = new FakeCluster(fcfs);
    cluster.create('job', { annotations: { [jobAnnotations.estimate]: '1h' } });
    expect(cluster.run().bound).toEqual(['job@a']);
    expect(cluster.warnings).toEqual([
      expect.stringContaining(`ignored annotation ${jobAnnotations.estimate}`),
    ]);
  });

  it('never overcommits a node, and runs every job in the end, through outages and failovers', async () => {
    const step = fc.record({
      kind: fc.constantFrom('submit', 'submit', 'finish', 'kubelet', 'outage', 'failover', 'lose'),
      podCount: fc.integer({ min: 1, max: 4 }),
      cores: fc.integer({ min: 1, max: 2 }),
      seconds: fc.integer({ min: 1, max: 50 }),
      waitMillis: fc.constantFrom(undefined, 0, 1000, 10_000, 200_000),
    });
    const property = fc.property(
      fc.boolean(),
      fc.array(step, { maxLength: 40, size: 'max' }),
      (preempts, steps) => {
        const cluster = new FakeCluster(preempts ? shortestFirst() : fcfs, ['a', 'b']);
        const jobs = new Map<string, { podCount: number }>();
        const podsOf = (job: string) =>
          [...cluster.pods.values()].filter(({ metadata }) => metadata.name.split('-')[0] === job);
        const finishOne = () => {
          const job = [...jobs.keys()].find((name) => {
            const pods = podsOf(name).filter(
              ({ spec, metadata }) => spec.nodeName && !metadata.deletionTimestamp,
            );
            return pods.length === jobs.get(name)!.podCount;
          });
          if (job !== undefined) cluster.remove(...podsOf(job).map(({ metadata }) => metadata.name));
          jobs.delete(job ?? '');
        };
        const replacePods = () => {
          for (const { metadata } of cluster.pods.values())
            if (metadata.deletionTimestamp) cluster.remove(metadata.name);
          for (const [name, job] of jobs) cluster.create(name, job, job.podCount - podsOf(name).length);
        };
        const run = (millis: number) => {
          const pods = [...cluster.run(millis).pods.values()];
          for (const name of ['a', 'b']) {
            const cores = pods.map(({ spec }) =>
              spec.nodeName === name ? Number(spec.containers[0]!.resources!.requests!['cpu']) : 0,
            );
            expect(cores.reduce((sum, each) => sum + each, 0)).toBeLessThanOrEqual(4);
          }
        };
        for (const [i, { kind, podCount, cores, seconds, waitMillis }] of steps.entries()) {
          const job = { podCount, owner: 'Job', ...cpu(cores), ...estimate(seconds) };
          if (kind === 'submit') cluster.create(`job${i}`, jobs.set(`job${i}`, job).get(`job${i}`));
          if (kind === 'finish') finishOne();
          if (kind === 'kubelet') replacePods();
          if (kind === 'outage') cluster.isDown = !cluster.isDown;
          if (kind === 'failover') cluster.failOver();
          if (kind === 'lose' && cluster.pods.size > 0)
            cluster.remove([...cluster.pods.keys()][seconds % cluster.pods.size]!);
          if (waitMillis !== undefined) run(waitMillis);
        }
        cluster.isDown = false;
        for (let round = 0; round < 300 && jobs.size > 0; round++) {
          replacePods();
          run(10_000);
          finishOne();
        }
        expect([...jobs.keys()]).toEqual([]);
      },
    );
    await fc.assert(property, { seed: 26, numRuns: propertyRuns(30) });
  });
});
