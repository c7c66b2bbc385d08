import { describe, expect, it } from 'vitest';

import { runReplay } from '../../../bench/scheduling/api.ts';
import { workspace } from '../bench-command.ts';
import { read } from './files.ts';

const object = (kind, name, spec, metadata = {}) => ({ kind, metadata: { name, ...metadata }, spec });
const podSpec = {
  containers: [{ name: 'c', resources: { requests: { cpu: 0.5 }, limits: { 'nvidia.com/gpu': 1 } } }],
};
const template = { spec: podSpec };
const twoPods = (metadata) => ['a', 'b'].map((name) => object('Pod', name, podSpec, metadata));
const jobsOf = (...items) => read('FILE', JSON.stringify({ items })).jobs;

describe('a dump', () => {
  it.each([
    { labels: { 'kueue.x-k8s.io/pod-group-name': 'g' } },
    { labels: { 'scheduling.x-k8s.io/pod-group': 'g' } },
    { annotations: { 'scheduling.k8s.io/group-name': 'g' } },
  ])('has a gang of the pods with %j', (metadata) => {
    expect(jobsOf(...twoPods(metadata))).toMatchObject([{ name: 'g', pods: 2, cpu: '500m', gpus: '1' }]);
    expect(jobsOf(...twoPods(metadata), object('PodGroup', 'g', { minMember: 1 }))).toHaveLength(2);
  });

  it('has a gang for a PodGroup of Kubernetes', () => {
    const pods = ['a', 'b'].map((name) =>
      object('Pod', name, { ...podSpec, schedulingGroup: { podGroupName: 'g' } }),
    );
    const jobsWith = (schedulingPolicy) => jobsOf(...pods, object('PodGroup', 'g', { schedulingPolicy }));
    expect(jobsWith({ gang: { minCount: 2 } })).toMatchObject([{ name: 'g', pods: 2 }]);
    expect(jobsWith({ basic: {} })).toHaveLength(2);
  });

  it('has the replicas of a Deployment, unless it has its pods', () => {
    const web = object('Deployment', 'web', { replicas: 3, template });
    expect(jobsOf(web).map(({ name }) => name)).toEqual(['web-0', 'web-1', 'web-2']);
    expect(
      jobsOf(web, ...twoPods({ ownerReferences: [{ kind: 'ReplicaSet', name: 'web-5d' }] })),
    ).toHaveLength(2);
    expect(() => jobsOf(object('Deployment', 'web', { replicas: 1e9, template }))).toThrow('replicas');
  });

  it('has a gang for a Job of Kueue or Volcano, whose tenant is its queue', () => {
    const job = object(
      'Job',
      'j',
      { parallelism: 2, template },
      { labels: { 'kueue.x-k8s.io/queue-name': 'local' } },
    );
    const status = { startTime: '2025-01-01T00:00:00Z', completionTime: '2025-01-01T00:01:00Z' };
    const queue = object('LocalQueue', 'local', { clusterQueue: 'lab' });
    expect(jobsOf({ ...job, status }, queue)).toMatchObject([{ pods: 2, run: 60, tenant: 'lab' }]);
    expect(jobsOf(...twoPods({ ownerReferences: [{ kind: 'Job', name: 'j' }] }), job)).toMatchObject([
      { pods: 2, tenant: 'local' },
    ]);
    const tasks = [1, 2].map((replicas) => ({ replicas, template }));
    expect(jobsOf(object('Job', 'v', { queue: 'q', tasks }))).toMatchObject([{ pods: 3, tenant: 'q' }]);
  });
});

describe('a policy file', () => {
  async function replayWith(...documents) {
    const { path } = workspace({
      'policy.yaml': documents.map((each) => JSON.stringify(each)).join('\n---\n'),
      jobs: 'submit,run,gpus,tenant\n0,100,2,a\n0,100,2,a\n10,10,2,b\n',
    });
    const warnings: string[] = [];
    const { jobs } = await runReplay({
      policy: path('policy.yaml'),
      trace: path('jobs'),
      cluster: '1x8c8g4gpu',
      onWarning: (line) => warnings.push(line),
    });
    return { starts: jobs.map(({ startMillis }) => startMillis / 1000), warnings: warnings.join() };
  }
  const queue = (name, { limits = {}, ...spec }) =>
    object('ClusterQueue', name, {
      ...spec,
      resourceGroups: [
        { flavors: [{ resources: [{ name: 'nvidia.com/gpu', nominalQuota: 2, ...limits }] }] },
      ],
    });
  const [cohort, preemption] = ['c', { reclaimWithinCohort: 'Any' }];

  it.each([
    [{}, {}, [0, 100, 10]],
    [{ cohort, preemption }, { cohortName: cohort }, [0, 0, 100]],
    [{ cohort }, { cohort, preemption }, [0, 20, 10]],
    [{ cohort, limits: { borrowingLimit: 1 } }, { cohort }, [0, 100, 10]],
    [{ cohort }, { cohort, limits: { lendingLimit: '0' } }, [0, 100, 10]],
  ])('configures quota with the ClusterQueues %j and %j', async (a, b, starts) => {
    expect(await replayWith(queue('a', a), queue('b', b))).toMatchObject({ starts });
  });

  it.each([[[]], [[{ kind: 'Configuration', fairSharing: {} }]]])(
    'lends no resource to a queue that does not cover it, given %j',
    async (more) => {
      const { starts, warnings } = await replayWith(
        object('ClusterQueue', 'a', { cohort }),
        queue('b', { cohort }),
        ...more,
      );
      expect(starts[2]).toBe(10);
      expect(warnings).toContain('the queue of a does not cover gpu');
    },
  );

  it('reports what it cannot use', async () => {
    const { warnings } = await replayWith({ items: [queue('a', { stopPolicy: 'Hold' })] });
    expect(warnings).toContain('ClusterQueue a: stopPolicy has no effect');
    await expect(replayWith(queue('a', { queueingStrategy: 'x' }))).rejects.toThrow(
      'invalid queueingStrategy',
    );
    await expect(replayWith({ a: 1 }, { b: 2 })).rejects.toThrow('or ClusterQueues');
  });

  it('may enable Coscheduling', async () => {
    const enabled = [{ name: 'Coscheduling' }];
    const plugins = { multiPoint: { enabled }, queueSort: { enabled, disabled: [{ name: '*' }] } };
    const { starts } = await replayWith({
      apiVersion: 'kubescheduler.config.k8s.io/v1',
      kind: 'KubeSchedulerConfiguration',
      profiles: [{ plugins }],
    });
    expect(starts).toEqual([0, 0, 100]);
  });
});
