import { describe, expect, it } from 'vitest';

import { CronJobRules } from '../../../../sim/checks/checkers/workloads/cronjob-rules.ts';
import { DaemonSetRules } from '../../../../sim/checks/checkers/workloads/daemonset-rules.ts';
import { JobRules } from '../../../../sim/checks/checkers/workloads/job-rules.ts';
import { ReplicaCounts } from '../../../../sim/checks/checkers/workloads/replica-counts.ts';
import { RolloutBounds } from '../../../../sim/checks/checkers/workloads/rollout-bounds.ts';
import { StatefulSetRules } from '../../../../sim/checks/checkers/workloads/statefulset-rules.ts';
import { retentionMillis } from '../../../../sim/cluster/object-history.ts';
import { formatTime } from '../../../../src/api/formats/time.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { FedCluster, object, ready, terminating } from './workload-facts.ts';

const template = (image: string): object => ({ spec: { containers: [{ image }] } });
const revisionsOf = (owner: ApiObject): ApiObject[] =>
  ['old', 'new'].map((name) =>
    object('ControllerRevision', name, { owner, data: { spec: { template: template(name) } } }),
  );
const labelled = (revision: string): object => ({ labels: { 'controller-revision-hash': revision } });

it.each([
  ['DaemonSet', 'app', undefined],
  ['DaemonSet', undefined, undefined],
  ['ReplicaSet', 'app', 'rollout-bounds'],
])('checks a %s for which the guest %s counts a terminating pod as available', (kind, guest, violated) => {
  const owner = object(kind, 'web');
  const fed = new FedCluster(
    new RolloutBounds(),
    owner,
    terminating(object('Pod', 'a', { owner, status: ready() })),
  );
  const author = kind === 'DaemonSet' ? 'daemon-set-controller' : 'replicaset-controller';
  fed.write(author, { ...owner, status: { numberAvailable: 1, availableReplicas: 1 } }, { guest });
  expect(fed.violation?.checker).toBe(violated);
});

describe('replica-counts', () => {
  const author = 'replicaset-controller';
  const set = (replicas: number): ApiObject =>
    object('ReplicaSet', 'web', { spec: { replicas, selector: {} } });
  const pod = (name: string, status = {}): ApiObject => object('Pod', name, { owner: set(0), status });
  const cluster = (...objects: ApiObject[]): FedCluster => new FedCluster(new ReplicaCounts(), ...objects);

  it.each([
    ['app', true],
    ['without-lists', false],
  ])('is exercised by the guest %s: %s', (guest, exercised) => {
    const checker = new ReplicaCounts();
    expect(new FedCluster(checker, set(1)).write(author, pod('a'), { guest })).toBeUndefined();
    expect(checker.exercised).toBe(exercised);
  });

  it('reports a surplus pod with its objects and operations, although the cache does not show the first', () => {
    const fed = cluster(set(1)).lag('pods');
    expect(fed.write(author, pod('a'))).toBeUndefined();
    fed.write(author, pod('b'));
    const actor = 'replicaset-controller on server-1';
    expect(fed.violation).toMatchObject({
      message: `${actor} created Pod default/b, but ReplicaSet default/web already has 1 active pods for 1 replicas`,
      objects: ['Pod default/b', 'ReplicaSet default/web'],
      operations: [
        { actor, description: 'create Pod default/a' },
        { actor, description: 'create Pod default/b' },
      ],
    });
  });

  it('allows a second pod after a timeout, but only until the cache shows the first', () => {
    const timedOut = { outcome: { atMillis: 2, status: 504 } };
    const [stale, fresh] = [cluster(set(1)).lag('pods'), cluster(set(1))];
    for (const fed of [stale, fresh]) fed.write(author, pod('a'), timedOut);
    expect(stale.write(author, pod('b'))).toBeUndefined();
    expect(fresh.write(author, pod('b'))).toContain('already has 1 active pods');
  });

  it('checks a late write against the state in which it was sent', () => {
    const late = (sentAtMillis: number): string | undefined =>
      cluster(set(1)).at(10).put(set(0)).at(50).write(author, pod('a'), { sentAtMillis });
    expect(late(5)).toBeUndefined();
    expect(late(20)).toContain('0 active pods for 0 replicas');
  });

  it('does not check against history that it has dropped', () => {
    const after = (isStale: boolean): string | undefined => {
      const fed = cluster(set(1));
      if (isStale) fed.lag('replicasets');
      for (const i of [1, 2, 3]) fed.at(i * (retentionMillis + 10)).put(set(0));
      return fed.write(author, pod('a'));
    };
    expect(after(true)).toBeUndefined();
    expect(after(false)).toContain('for 0 replicas');
  });

  it('allows only the deletion of surplus pods, starting with those that are not ready', () => {
    const pods = [pod('a', ready()), pod('b')] as const;
    expect(cluster(set(1), ...pods).delete(author, pods[1])).toBeUndefined();
    expect(cluster(set(1), ...pods).delete(author, pods[0])).toContain(
      'must first delete the 1 that are not ready',
    );
    expect(cluster(set(2), ...pods).delete(author, pods[1])).toContain('only 2 active pods for 2 replicas');
  });
});

describe('rollout-bounds', () => {
  const author = 'deployment-controller';
  const deployment = (strategy: object, replicas = 10): ApiObject =>
    object('Deployment', 'web', { spec: { replicas, strategy, template: template('new') } });
  const set = (name: string, replicas: number, availableReplicas = 0, minReadySeconds = 0): ApiObject =>
    object('ReplicaSet', name, {
      owner: deployment({}),
      metadata: { annotations: { 'deployment.kubernetes.io/desired-replicas': '10' } },
      spec: { replicas, minReadySeconds, template: template(name) },
      status: { availableReplicas },
    });
  const cluster = (...objects: ApiObject[]): FedCluster => new FedCluster(new RolloutBounds(), ...objects);

  it('rounds maxSurge up and maxUnavailable down', () => {
    const rolling = (): FedCluster => cluster(deployment({}), set('old', 10, 10));
    expect(rolling().write(author, set('new', 3))).toBeUndefined();
    expect(rolling().write(author, set('new', 4))).toContain('then has 14 replicas, and may have only 13');
    expect(rolling().write(author, set('old', 8, 10))).toBeUndefined();
    expect(rolling().write(author, set('old', 7, 10))).toContain('then has 7 available pods, and needs 8');
  });

  it('allows the removal of unavailable replicas, and proportional scaling', () => {
    expect(cluster(deployment({}), set('old', 10, 5)).write(author, set('old', 5, 5))).toBeUndefined();
    const scaled = cluster(deployment({}, 5), set('old', 8, 4), set('new', 5));
    expect(scaled.write(author, set('old', 3, 4))).toBeUndefined();
  });

  it('makes Recreate wait for terminating pods', () => {
    const pod = terminating(object('Pod', 'a', { owner: set('old', 0) }));
    const recreating = (): FedCluster => cluster(deployment({ type: 'Recreate' }), set('old', 0), pod);
    expect(recreating().write(author, set('new', 10))).toContain('still has 1 pods that have not stopped');
    expect(recreating().remove(pod).write(author, set('new', 10))).toBeUndefined();
  });

  it('lets Recreate scale down all but the oldest ReplicaSet of the template', () => {
    const twin = (name: string, replicas: number) => ({
      ...set(name, replicas, 5),
      spec: set('new', replicas).spec,
    });
    const recreating = (): FedCluster =>
      cluster(deployment({ type: 'Recreate' }), twin('a', 10), twin('b', 10));
    expect(recreating().write(author, twin('b', 0))).toBeUndefined();
    expect(recreating().write(author, twin('a', 0))).toContain('then has 5 available pods');
  });

  it('counts a pod that was adopted although the cache does not show that yet', () => {
    const pod = (name: string, owner?: ApiObject) => object('Pod', name, { owner, status: ready() });
    const report = (available: number): string | undefined => {
      const owner = set('new', 3);
      const fed = cluster(owner, pod('a', owner), pod('stray'), pod('other')).lag('pods');
      fed.remove(pod('a', owner)).write('replicaset-controller', pod('stray', owner));
      return fed.write('replicaset-controller', set('new', 3, available));
    };
    expect(report(2)).toBeUndefined();
    expect(report(3)).toContain('reported 3 available pods');
  });

  it('applies minReadySeconds, and allows for the error of faulty clocks', () => {
    const pod = object('Pod', 'a', { owner: set('new', 1), status: ready() });
    const report = (millis: number, fields = {}): string | undefined =>
      cluster(set('new', 1, 0, 5), pod)
        .at(millis)
        .write('replicaset-controller', set('new', 1, 1, 5), fields);
    expect(report(4000)).toContain('only 0 have been ready for minReadySeconds (5)');
    expect(report(5000)).toBeUndefined();
    expect(report(4000, { clockErrorMillis: 1000 })).toBeUndefined();
    expect(report(3000, { clockErrorMillis: 1000 })).toContain('only 0 have been ready');
  });
});

describe('daemonset-rules', () => {
  const author = 'daemon-set-controller';
  const set = (rollingUpdate = {}): ApiObject =>
    object('DaemonSet', 'logs', { spec: { template: template('new'), updateStrategy: { rollingUpdate } } });
  const pod = (nodeName: string, revision: string, status = ready()): ApiObject =>
    object('Pod', `${nodeName}-${revision}`, {
      owner: set(),
      metadata: labelled(revision),
      spec: { nodeName },
      status,
    });
  const cluster = (rollingUpdate: object, revision = 'old'): FedCluster => {
    const nodes = ['a', 'b'].flatMap((name) => [object('Node', name), pod(name, revision)]);
    return new FedCluster(new DaemonSetRules(), set(rollingUpdate), ...revisionsOf(set()), ...nodes);
  };

  it('bounds an update by maxUnavailable or maxSurge', () => {
    const replacing = cluster({}).lag('pods');
    expect(replacing.delete(author, pod('a', 'old'))).toBeUndefined();
    expect(replacing.delete(author, pod('b', 'old'))).toContain('on 1 nodes (a), and maxUnavailable is 1');
    const surging = cluster({ maxSurge: 1 });
    expect(surging.write(author, pod('a', 'new', {}))).toBeUndefined();
    expect(surging.write(author, pod('b', 'new', {}))).toContain('on 1 nodes (a), and maxSurge is 1');
    expect(cluster({ maxSurge: 1 }).delete(author, pod('a', 'old'))).toContain(
      'no available replacement on a',
    );
  });

  it('gives up a pod that cannot be replaced only if enough others are available', () => {
    const tainted = () =>
      cluster({ maxSurge: 1 }).put(
        object('Node', 'a', { spec: { taints: [{ key: 'k', effect: 'NoSchedule' }] } }),
      );
    expect(tainted().delete(author, pod('a', 'old'))).toBeUndefined();
    expect(
      tainted()
        .put(pod('b', 'old', {}))
        .delete(author, pod('a', 'old')),
    ).toContain('no available replacement');
  });

  it('replaces a terminating pod only with maxSurge, and without it deletes either of two pods', () => {
    const replace = (bounds: object) =>
      cluster(bounds)
        .put(terminating(pod('a', 'old')))
        .write(author, pod('a', 'new'));
    expect(replace({ maxSurge: 1 })).toBeUndefined();
    expect(replace({})).toContain('already has');
    const deleteNew = (bounds: object) =>
      cluster(bounds).put(pod('a', 'new')).delete(author, pod('a', 'new'));
    expect(deleteNew({})).toBeUndefined();
    expect(deleteNew({ maxSurge: 1 })).toContain('has the current template');
  });

  it('allows one pod per node, which only a NoExecute taint removes', () => {
    expect(cluster({}).write(author, pod('a', 'new'))).toContain('already has Pod default/a-old on a');
    const tainted = (effect: string): string | undefined =>
      cluster({}, 'new')
        .put(object('Node', 'a', { spec: { taints: [{ key: 'k', effect }] } }))
        .delete(author, pod('a', 'new'));
    expect(tainted('NoExecute')).toBeUndefined();
    expect(tainted('NoSchedule')).toContain('should run it on a');
  });
});

describe('statefulset-rules', () => {
  const author = 'statefulset-controller';
  const set = (spec = {}): ApiObject =>
    object('StatefulSet', 'db', { spec: { replicas: 2, template: template('new'), ...spec } });
  const pod = (ordinal: number, revision = 'new', status = ready()): ApiObject =>
    object('Pod', `db-${ordinal}`, {
      owner: set(),
      metadata: labelled(revision),
      spec: { hostname: `db-${ordinal}` },
      status,
    });
  const cluster = (spec: object, ...pods: ApiObject[]): FedCluster =>
    new FedCluster(new StatefulSetRules(), set(spec), ...revisionsOf(set()), ...pods);

  it('creates upwards and deletes downwards, unless it is Parallel', () => {
    const starting = pod(0, 'new', {});
    expect(cluster({}, starting).write(author, pod(1))).toContain(
      'is OrderedReady, and db-0 is not available',
    );
    expect(cluster({ podManagementPolicy: 'Parallel' }, starting).write(author, pod(1))).toBeUndefined();
    expect(cluster({}, pod(0), pod(1)).write(author, pod(2))).toContain('has 2 replicas');
    expect(cluster({ replicas: 0 }, pod(0), pod(1)).delete(author, pod(1))).toBeUndefined();
    expect(cluster({ replicas: 0 }, pod(0), terminating(pod(1))).delete(author, pod(0))).toContain(
      'db-1 still exists',
    );
  });

  it('updates downwards to the partition', () => {
    const old = [pod(0, 'old'), pod(1, 'old')] as const;
    expect(cluster({}, ...old).delete(author, old[1])).toBeUndefined();
    expect(cluster({}, ...old).delete(author, old[0])).toContain('must wait for db-1');
    const updateStrategy = { rollingUpdate: { partition: 1 } };
    expect(cluster({ updateStrategy }, old[0], pod(1)).delete(author, old[0])).toContain('has partition 1');
  });

  it("accepts a guest's deletion by name if it was meant for a predecessor", () => {
    const successor = { ...pod(1), metadata: { ...pod(1).metadata, uid: 'successor' } };
    const remove = (lagging: string, fields: object) =>
      cluster({}, pod(0), pod(1, 'old'))
        .lag(lagging)
        .remove(pod(1, 'old'))
        .put(successor)
        .delete(author, successor, fields);
    expect(remove('pods', { guest: 'app' })).toBeUndefined();
    expect(remove('nodes', { guest: 'app' })).toContain('has the current template');
    expect(remove('pods', {})).toContain('has the current template');
  });

  it('requires only the built-in controller to wait for its own deletion', () => {
    const scaleDownAndUp = (fields: object) => {
      const fed = cluster({ replicas: 0 }, pod(0)).lag('pods');
      fed.delete(author, pod(0), fields);
      return fed.put(set()).write(author, pod(1), fields);
    };
    expect(scaleDownAndUp({ guest: 'app' })).toBeUndefined();
    expect(scaleDownAndUp({})).toContain('db-0 is not available');
  });

  it('checks claims and their retention policy', () => {
    const volumeClaimTemplates = [{ metadata: { name: 'data' } }];
    expect(cluster({ volumeClaimTemplates }).write(author, pod(0))).toContain(
      'must give it the claim data-db-0',
    );
    const own = (whenScaled: string): string | undefined =>
      cluster({ persistentVolumeClaimRetentionPolicy: { whenScaled } }, pod(2)).write(
        author,
        object('PersistentVolumeClaim', 'data-db-2', { owner: pod(2) }),
      );
    expect(own('Delete')).toBeUndefined();
    expect(own('Retain')).toContain('has whenScaled: Retain');
  });
});

describe('job-rules', () => {
  const author = 'job-controller';
  const job = (spec = {}, status = {}): ApiObject =>
    object('Job', 'work', {
      spec: { parallelism: 2, completions: 3, template: template('new'), ...spec },
      status,
    });
  const pod = (
    name: string,
    phase = 'Running',
    finalizers = ['batch.kubernetes.io/job-tracking'],
  ): ApiObject => {
    const annotations = { 'batch.kubernetes.io/job-completion-index': '0' };
    return object('Pod', name, { owner: job(), metadata: { finalizers, annotations }, status: { phase } });
  };
  const cluster = (...objects: ApiObject[]): FedCluster => new FedCluster(new JobRules(), ...objects);

  it.each([
    [{}, ['Running', 'Succeeded'], undefined],
    [{}, ['Running', 'Running'], 'and parallelism 2'],
    [{}, ['Running', 'Succeeded', 'Succeeded'], '2 succeeded and 1 running pods for 3 completions'],
    [{ suspend: true }, [], 'is suspended'],
    [{ backoffLimit: 1 }, ['Failed'], undefined],
    [{ backoffLimit: 1 }, ['Failed', 'Failed'], 'has 2 failed pods, and backoffLimit 1'],
    [{ completionMode: 'Indexed' }, ['Running'], 'already runs index 0'],
    [{ completionMode: 'Indexed' }, ['Succeeded'], 'does not need to run index 0'],
  ])('checks a creation with %j and the pods %j', (spec, phases, problem) => {
    const message = cluster(job(spec), ...phases.map((phase, i) => pod(`p${i}`, phase))).write(
      author,
      pod('new'),
    );
    expect(message).toEqual(problem && expect.stringContaining(problem));
  });

  it('compares the status with the pods that finished, even if they are gone', () => {
    const done = pod('a', 'Succeeded');
    const report = (status: object): string | undefined =>
      cluster(job(), done).remove(done).write(author, job({}, status));
    expect(report({ succeeded: 1 })).toBeUndefined();
    expect(report({ succeeded: 2 })).toContain('has 2 succeeded pods, but only 1 have succeeded');
    expect(report({ conditions: [{ type: 'Complete', status: 'True' }] })).toContain(
      'only 1 of its 3 completions',
    );
    const release = (status: object): string | undefined =>
      cluster(job({}, status), done).write(author, pod('a', 'Succeeded', []));
    expect(release({ uncountedTerminatedPods: { succeeded: ['a'] } })).toBeUndefined();
    expect(release({})).toContain('has not recorded it');
  });

  it.each([
    [true, 'app', undefined],
    [false, 'app', 'has not recorded it'],
    [true, undefined, 'has not recorded it'],
  ])(
    'checks a late release of a pod that has succeeded, with suspend: %s and the guest %s',
    (suspend, guest, problem) => {
      const fed = cluster(job({ suspend, completions: 1 }), pod('a'))
        .at(2000)
        .put(pod('a', 'Succeeded'));
      fed.write(author, pod('a', 'Succeeded', []), { sentAtMillis: 100, guest });
      const message = fed.put(job({ completions: 1 })).write(author, pod('b'));
      expect(message).toEqual(problem && expect.stringContaining(problem));
    },
  );

  it('accepts a deletion before the status has the outcome only if the Job is due to end', () => {
    const remove = (...others: ApiObject[]) =>
      cluster(job({ backoffLimit: 0 }), pod('a'), ...others).delete(author, pod('a'));
    expect(remove(pod('b', 'Failed'))).toBeUndefined();
    expect(remove()).toContain('is still running');
    expect(remove(pod('b', 'Running', []), terminating(pod('b', 'Failed', [])))).toContain(
      'is still running',
    );
  });

  const indexed = { completionMode: 'Indexed' };
  const onExit42 = (action: string): object => ({
    podFailurePolicy: { rules: [{ action, onExitCodes: { operator: 'In', values: [42] } }] },
  });
  /** A pod of an index that has exited with a code. */
  const exited = (exitCode: number, index = 0, failures = 0): ApiObject => {
    const annotations = {
      'batch.kubernetes.io/job-completion-index': `${index}`,
      'batch.kubernetes.io/job-index-failure-count': `${failures}`,
    };
    const containerStatuses = [{ name: 'main', restartCount: 0, state: { terminated: { exitCode } } }];
    return object('Pod', `p${index}-${failures}`, {
      owner: job(),
      metadata: { finalizers: ['batch.kubernetes.io/job-tracking'], annotations },
      status: { phase: exitCode === 0 ? 'Succeeded' : 'Failed', containerStatuses },
    });
  };
  const started = { startTime: formatTime(0) };
  const perIndex = (backoffLimitPerIndex: number): object => ({ ...indexed, backoffLimitPerIndex });
  const needs = (succeededIndexes: string): object => ({
    ...indexed,
    successPolicy: { rules: [{ succeededIndexes }] },
  });

  it.each([
    [{ activeDeadlineSeconds: 6 }, [], undefined],
    [{ activeDeadlineSeconds: 4 }, [], 'has exceeded activeDeadlineSeconds 4'],
    [onExit42('FailJob'), [exited(1)], undefined],
    [onExit42('FailJob'), [exited(42)], 'matches a FailJob rule'],
    [{ ...onExit42('Ignore'), backoffLimit: 0 }, [exited(42)], undefined],
    [{ ...onExit42('Ignore'), backoffLimit: 0 }, [exited(1)], 'and backoffLimit 0'],
    [needs('1-2'), [exited(0, 1)], undefined],
    [needs('1'), [exited(0, 1)], 'has met its successPolicy'],
    [perIndex(0), [exited(1, 1)], undefined],
    [perIndex(0), [exited(1)], 'and backoffLimitPerIndex 0'],
    [perIndex(2), [exited(1)], 'and the new pod records 0'],
    [{ ...perIndex(2), ...onExit42('Ignore') }, [exited(42)], undefined],
    [{ ...perIndex(2), ...onExit42('FailIndex') }, [exited(42)], 'matches a FailIndex rule'],
  ])('checks a creation after 5 s under the policy %j (%#)', (spec, finished, problem) => {
    const message = cluster(job(spec, started), ...finished)
      .at(5000)
      .write(author, pod('new'));
    expect(message).toEqual(problem && expect.stringContaining(problem));
  });

  const failing = (reason: string): object => ({
    conditions: [{ type: 'FailureTarget', status: 'True', reason }],
  });
  const succeeding = { conditions: [{ type: 'SuccessCriteriaMet', status: 'True' }] };
  const tooManyIndexes = { ...failing('MaxFailedIndexesExceeded'), failedIndexes: '0' };

  it.each([
    [{ activeDeadlineSeconds: 4 }, [], failing('DeadlineExceeded'), undefined],
    [{ activeDeadlineSeconds: 6 }, [], failing('DeadlineExceeded'), 'has not been active for that long'],
    [{ activeDeadlineSeconds: 4, suspend: true }, [], failing('DeadlineExceeded'), 'has not been active'],
    [{}, [], { startTime: formatTime(5000) }, 'started at'],
    [onExit42('FailJob'), [exited(42)], failing('PodFailurePolicy'), undefined],
    [onExit42('FailJob'), [exited(1)], failing('PodFailurePolicy'), 'no failed pod matches'],
    [onExit42('Ignore'), [exited(42)], { failed: 1 }, 'only 0 count as failed'],
    [needs('1'), [exited(0, 1)], succeeding, undefined],
    [needs('1'), [exited(0, 2)], succeeding, 'its successPolicy is not met'],
    [indexed, [exited(0, 2)], { completedIndexes: '1' }, 'no pod of that index has succeeded'],
    [perIndex(1), [exited(1), exited(1, 0, 1)], { failedIndexes: '0' }, undefined],
    [perIndex(1), [exited(1)], { failedIndexes: '0' }, 'has failed index 0 after 1 failures'],
    [{ ...perIndex(0), maxFailedIndexes: 0 }, [exited(1)], tooManyIndexes, undefined],
    [{ ...perIndex(0), maxFailedIndexes: 1 }, [exited(1)], tooManyIndexes, 'do not justify'],
  ])('checks a status after 5 s under the policy %j (%#)', (spec, finished, status, problem) => {
    const message = cluster(job(spec, started), ...finished)
      .at(5000)
      .write(author, job(spec, { ...started, ...status }));
    expect(message).toEqual(problem && expect.stringContaining(problem));
  });

  it('reports a resumed Job whose deadline still counts from before its suspension', () => {
    const conditions = [{ type: 'Suspended', status: 'True', lastTransitionTime: formatTime(2000) }];
    const resume = (status: object): string | undefined =>
      cluster(job({}, { ...started, conditions }))
        .at(5000)
        .write(author, job({}, status));
    expect(resume({ startTime: formatTime(5000) })).toBeUndefined();
    expect(resume(started)).toContain('kept its startTime');
  });
});

describe('cronjob-rules', () => {
  const author = 'cronjob-controller';
  const cronJob = (spec = {}): ApiObject => object('CronJob', 'work', { spec });
  const job = (name: string, millis: number, type = 'Suspended'): ApiObject =>
    object('Job', name, {
      owner: cronJob(),
      metadata: { annotations: { 'batch.kubernetes.io/cronjob-scheduled-timestamp': formatTime(millis) } },
      status: { startTime: formatTime(millis), conditions: [{ type, status: 'True' }] },
    });
  const cluster = (spec: object, ...jobs: ApiObject[]): FedCluster =>
    new FedCluster(new CronJobRules(), cronJob(spec), ...jobs).at(5000);

  it('allows one Job per scheduled time, as the concurrency policy permits', () => {
    expect(cluster({}, job('a', 1000)).write(author, job('b', 2000))).toBeUndefined();
    expect(cluster({}, job('a', 1000)).write(author, job('b', 1000))).toContain('already has Job default/a');
    expect(cluster({}).write(author, job('b', 6000))).toContain('is not due');
    expect(cluster({ concurrencyPolicy: 'Forbid' }, job('a', 1000)).write(author, job('b', 2000))).toContain(
      'is still running',
    );
  });

  it.each([
    ['app', 'Failed', 0, undefined],
    ['app', 'Failed', 1, 'belongs to no CronJob'],
    ['app', 'Suspended', 0, 'belongs to no CronJob'],
    [undefined, 'Failed', 0, 'belongs to no CronJob'],
  ])(
    'checks the guest %s, which prunes a %s Job of a namesake to a limit of %i',
    (guest, type, limit, problem) => {
      const spec = { failedJobsHistoryLimit: limit, concurrencyPolicy: 'Replace' };
      const successor = object('CronJob', 'work', { metadata: { uid: 'successor' }, spec });
      const one = job('a', 1000, type);
      const message = cluster({}, one).remove(cronJob()).put(successor).delete(author, one, { guest });
      expect(message).toEqual(problem && expect.stringContaining(problem));
    },
  );

  it('keeps the newest Jobs of its history', () => {
    const jobs = [job('a', 1000, 'Failed'), job('b', 2000, 'Failed')] as const;
    expect(cluster({}, ...jobs).delete(author, jobs[0])).toBeUndefined();
    expect(cluster({}, ...jobs).delete(author, jobs[1])).toContain('has a history limit of 1');
  });
});
