import { describe, expect, it } from 'vitest';

import { ClusterConverges } from '../../../sim/checks/checkers/cluster/cluster-converges.ts';
import { discrepanciesOf } from '../../../sim/checks/rules/registry.ts';
import { rolloutReportDiscrepancies } from '../../../sim/checks/checkers/cluster/convergence/deployments.ts';
import { afterExpectations } from '../../../sim/checks/checkers/cluster/convergence/expectations.ts';
import { restlessNamespaces } from '../../../sim/checks/checkers/cluster/convergence/restless.ts';
import { Snapshot } from '../../../sim/checks/checkers/cluster/convergence/snapshot.ts';
import { ClusterState } from '../../../sim/cluster/cluster-state.ts';
import { ObservationBus } from '../../../sim/cluster/observations.ts';
import { RequestTracker } from '../../../sim/cluster/request-tracker.ts';
import type { ClusterHealth } from '../../../sim/cluster/cluster-health.ts';
import { attachmentName } from '../../../src/api/storage/attachment-name.ts';
import type { ApiObject, ObjectMeta } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { timingOf } from '../../../src/cluster/timing.ts';
import { firstViolation, type Fact } from './checker-facts.ts';
import {
  caughtUp,
  container,
  nodeOf,
  objectOf,
  podOf,
  readyStatus,
  sampled,
  stored,
} from './cluster-facts.ts';

const started = (): Fact => ({
  type: 'settle-started',
  model: { timing: timingOf.fast, behaviours: [], serviceRulesOf: () => ({ find: () => undefined }) },
});
const base = [
  nodeOf('a'),
  { ...nodeOf('default'), kind: 'Namespace' },
  objectOf('v1', 'ServiceAccount', 'default', {}, { uid: 'account' }),
];

/** Returns the violation of a cluster that stays in one state, or `held` or `not-exercised`. */
function outcomeOf(
  objects: readonly ApiObject[],
  running: readonly Pod[] = [],
  health: Partial<ClusterHealth> = {},
): string {
  const checker = new ClusterConverges();
  const facts = [
    ...[...base, ...objects, ...running].map((one) => stored(one)),
    ...running.map((pod) => container('started', pod)),
  ];
  const message = firstViolation(checker, [
    ...facts,
    started(),
    sampled(health),
    5000,
    sampled(health),
    500_000,
    sampled(health),
  ]);
  return message ?? (checker.exercised ? 'held' : 'not-exercised');
}

const ownedBy = ({ apiVersion, kind, metadata: { name, uid } }: ApiObject): Partial<ObjectMeta> => ({
  ownerReferences: [{ apiVersion, kind, name, uid, controller: true }],
});
const readyPod = (name: string, metadata: Partial<ObjectMeta> = {}): Pod =>
  podOf(name, { nodeName: 'a' }, metadata, readyStatus);
const selector = { matchLabels: { app: 'web' } };
const template = { metadata: { labels: { app: 'web' } }, spec: podOf('').spec };
const one = {
  replicas: 1,
  fullyLabeledReplicas: 1,
  readyReplicas: 1,
  availableReplicas: 1,
  updatedReplicas: 1,
};
const workload = (
  kind: string,
  spec: object,
  status: object = one,
  metadata: Partial<ObjectMeta> = {},
): ApiObject =>
  objectOf(
    kind === 'Job' ? 'batch/v1' : 'apps/v1',
    kind,
    'web',
    { spec: { selector, template, ...spec }, status },
    { uid: kind, ...metadata },
  );
const revisionOf = (owner: ApiObject): ApiObject =>
  objectOf(
    'apps/v1',
    'ControllerRevision',
    'web-new',
    { data: { spec: { template: { ...template, $patch: 'replace' } } } },
    ownedBy(owner),
  );
const deleting = { deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds: 30 };

describe('exemptions from convergence', () => {
  function problemsAt(nowMillis: number, objects: readonly ApiObject[], ...facts: Fact[]): string {
    const bus = new ObservationBus(() => 0, []);
    for (const fact of [...[...base, ...objects].map((each) => stored(each)), ...facts]) bus.emit(fact);
    const snapshot = new Snapshot({ ...sampled(), state: bus.state, nowMillis, startedAt: new Map() });
    return discrepanciesOf(snapshot)
      .map(({ problem }) => problem)
      .join();
  }

  it('lets a failed daemon pod stay under pressure only for the backoff', () => {
    const set = workload('DaemonSet', {});
    const node = { ...nodeOf('a'), status: { conditions: [{ type: 'DiskPressure', status: 'True' }] } };
    const objects = [
      set,
      revisionOf(set),
      node,
      podOf('p', { nodeName: 'a' }, ownedBy(set), { phase: 'Failed' }),
    ];
    expect(problemsAt(9000, objects)).not.toContain('has not deleted');
    expect(problemsAt(9000, objects)).toContain('currentNumberScheduled 0 instead of 1');
    expect(problemsAt(21_000, objects)).toContain('has not deleted');
  });

  it('lets a budget list an evicted pod while its expected count is unknown', () => {
    const set = workload('ReplicaSet', {});
    const fields = {
      spec: { selector, maxUnavailable: 1 },
      status: { disruptedPods: { p: deleting.deletionTimestamp } },
    };
    const objects = [
      objectOf('policy/v1', 'PodDisruptionBudget', 'b', fields),
      readyPod('p', { ...ownedBy(set), ...deleting }),
    ];
    expect(problemsAt(0, objects)).not.toContain('still lists p');
    expect(problemsAt(0, [set, ...objects])).toContain('still lists p');
  });

  it.each([
    ['a relist skips its whole life', 'listed created deleted relisted', true],
    ['a relist skips only its deletion', 'created listed deleted relisted', false],
    ['a relist skips its time with the owner', 'listed created orphaned relisted', true],
    ['it loses its owner', 'listed created orphaned', false],
    ['it loses its owner and is deleted', 'listed created orphaned deleted', true],
  ])('decides whether a ReplicaSet may wait for a pod if %s', (_, events, mayWait) => {
    const set = workload('ReplicaSet', {});
    const cache = 'server-1 kube-controller-manager pods';
    const bus = new ObservationBus(() => 0, []);
    const facts = {
      listed: () => caughtUp(cache),
      relisted: () => ({ ...caughtUp(cache), relisted: true }),
      created: () => stored(podOf('p', {}, ownedBy(set))),
      orphaned: () => stored(podOf('p'), 'MODIFIED'),
      deleted: () => stored(bus.state.byUid('p'), 'DELETED'),
    };
    for (const event of events.split(' ')) bus.emit(facts[event]());
    const snapshot = new Snapshot({ ...sampled(), state: bus.state, nowMillis: 0 });
    expect(afterExpectations(set, snapshot).excusedUntilMillis).toBe(mayWait ? 300_000 : -Infinity);
  });

  it('lets a Parallel StatefulSet stop at a pod whose name is taken', () => {
    const set = workload('StatefulSet', { replicas: 2, podManagementPolicy: 'Parallel' });
    const withNamesake = (name) => problemsAt(0, [set, revisionOf(set), podOf(name)]);
    expect(withNamesake('web-0')).not.toContain('has not created');
    expect(withNamesake('web-1')).toContain('has not created the pod web-0');
  });

  it.each([
    ['its volume on another node', 'disk', 'b', 151_000],
    ['its volume on its own node', 'disk', 'a', undefined],
    ['another volume', 'other', 'b', undefined],
  ])(
    'bounds the wait of a pod after an unknown attachment of %s',
    (_, volumeHandle, node, excusedUntilMillis) => {
      const csi = { driver: 'disks', volumeHandle: 'disk' };
      const objects = [
        objectOf('v1', 'PersistentVolume', 'v', { spec: { csi } }, { uid: 'volume', namespace: undefined }),
        objectOf('v1', 'PersistentVolumeClaim', 'c', {
          spec: { volumeName: 'v' },
          status: { phase: 'Bound' },
        }),
        podOf('p', { nodeName: 'a', volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'c' } }] }),
      ];
      const bus = new ObservationBus(() => 0, []);
      for (const object of [...base, ...objects]) bus.emit(stored(object));
      const world = { now: 1000, host: () => ({ clock: { wallMillis: () => 0 } }) };
      const metadata = { name: attachmentName({ ...csi, volumeHandle }, node) };
      const end = new RequestTracker(world, bus).sent('server-1', undefined, {
        method: 'POST',
        path: '/apis/storage.k8s.io/v1/volumeattachments',
        headers: {},
        body: Buffer.from(JSON.stringify({ metadata, spec: { nodeName: node } })),
      });
      end(504);
      const snapshot = new Snapshot({
        ...sampled(),
        state: bus.state,
        nowMillis: 2000,
        startedAt: new Map(),
      });
      const waiting = discrepanciesOf(snapshot).find(({ problem }) => problem.includes('has not started'));
      expect(waiting.excusedUntilMillis).toBe(excusedUntilMillis);
    },
  );

  it('extends a deadline only by the error of faulty clocks', () => {
    const conditions = [{ type: 'Complete', status: 'True', lastTransitionTime: '2025-12-31T23:59:50Z' }];
    const job = workload('Job', { ttlSecondsAfterFinished: 1 }, { conditions });
    expect(outcomeOf([job], [], { clockErrorMillis: 2000 })).toContain(
      'has outlived ttlSecondsAfterFinished',
    );
    expect(outcomeOf([job], [], { clockErrorMillis: 600_000 })).toBe('held');
  });

  it('blames admission only after a recent rejection in that namespace', () => {
    const objects = [workload('ReplicaSet', {}), objectOf('v1', 'LimitRange', 'range')];
    const rejected = (namespace, method = 'POST', path = 'pods?a=b') => ({
      type: 'request-ended',
      method,
      path: `/api/v1/namespaces/${namespace}/${path}`,
      status: 403,
    });
    expect(problemsAt(0, objects, rejected('default', 'GET'))).toContain('0 active pods');
    expect(problemsAt(0, objects, rejected('default', 'POST', 'pods/a/eviction'))).toContain('0 active pods');
    expect(problemsAt(0, objects, rejected('default'))).not.toContain('0 active pods');
    expect(problemsAt(0, objects, rejected('other'))).toContain('0 active pods');
    expect(problemsAt(2_000_000, objects, rejected('default'))).toContain('0 active pods');
  });

  it('blames a webhook only for the resources that it intercepts', () => {
    const intercepting = (...resources) => [
      workload('ReplicaSet', {}),
      objectOf('admissionregistration.k8s.io/v1', 'ValidatingWebhookConfiguration', 'w', {
        webhooks: [{ rules: [{ resources }] }],
      }),
    ];
    expect(problemsAt(0, intercepting('pods'))).not.toContain('0 active pods');
    expect(problemsAt(0, intercepting('configmaps'))).toContain('0 active pods');
  });

  it('lets a Job with a limit per index retain only failed pods', () => {
    const job = workload('Job', { backoffLimitPerIndex: 1 });
    const metadata = { ...ownedBy(job), finalizers: ['batch.kubernetes.io/job-tracking'] };
    const after = (phase) => problemsAt(0, [job, podOf('p', {}, metadata, { phase })]);
    expect(after('Failed')).not.toContain('has not counted');
    expect(after('Succeeded')).toContain('has not counted');
  });
});

describe('cluster-converges', () => {
  it('is not exercised while a fault is active', () => {
    expect(outcomeOf([])).toBe('held');
    expect(outcomeOf([podOf('p')], [], { fault: 'the store has no quorum' })).toBe('not-exercised');
  });

  it('requires an unscheduled pod to fit nowhere', () => {
    const unschedulable = { conditions: [{ type: 'PodScheduled', status: 'False' as const }] };
    expect(outcomeOf([podOf('p', {}, {}, unschedulable)])).toBe(
      'the cluster has not converged after 500 s without faults: Pod default/p is not scheduled although it fits on a',
    );
    expect(outcomeOf([podOf('p', { nodeSelector: { gpu: 'yes' } }, {}, unschedulable)])).toBe('held');
  });

  it('lets a pod stay terminating only on a lost node', () => {
    const taints = (['NoSchedule', 'NoExecute'] as const).map((effect) => ({
      key: 'node.kubernetes.io/unreachable',
      effect,
    }));
    expect(
      outcomeOf([nodeOf('lost', { taints }, {}, 'Unknown'), podOf('p', { nodeName: 'lost' }, deleting)]),
    ).toBe('held');
    expect(outcomeOf([podOf('p', { nodeName: 'a' }, deleting)])).toContain(
      'Pod default/p is still terminating',
    );
  });

  it('lets a scheduled pod wait for a deleted claim only if it mounts it', () => {
    const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'c' } }];
    const containers = [{ name: 'main', image: 'web', volumeMounts: [{ name: 'v', mountPath: '/v' }] }];
    expect(outcomeOf([podOf('p', { nodeName: 'a', volumes, containers })])).toBe('held');
    expect(outcomeOf([podOf('p', { nodeName: 'a', volumes })])).toContain('has not started');
  });

  it.each([
    ['Filesystem', 'volumeDevices', 'held'],
    ['Block', 'volumeMounts', 'held'],
    ['Filesystem', 'volumeMounts', 'has not started'],
    ['Block', 'volumeDevices', 'has not started'],
  ])('lets a pod wait only for a claim of the wrong mode: %s in %s', (volumeMode, field, outcome) => {
    const pod = podOf('p', {
      nodeName: 'a',
      containers: [{ name: 'main', image: 'web', [field]: [{ name: 'v' }] }],
      volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'c' } }],
    });
    const status = { phase: 'Bound' };
    const claim = objectOf('v1', 'PersistentVolumeClaim', 'c', {
      spec: { volumeMode, volumeName: 'v' },
      status,
    });
    claim.metadata.annotations = { 'pv.kubernetes.io/bind-completed': 'yes' };
    const spec = { volumeMode, claimRef: claim.metadata };
    const volume = objectOf('v1', 'PersistentVolume', 'v', { spec, status }, { namespace: undefined });
    expect(outcomeOf([pod, claim, volume])).toContain(outcome);
  });

  it('lets a pod wait only while the source of its volume is missing', () => {
    const pod = podOf('p', {
      nodeName: 'a',
      containers: [{ name: 'main', image: 'web', volumeMounts: [{ name: 'v', mountPath: '/v' }] }],
      volumes: [{ name: 'v', projected: { sources: [{ configMap: { name: 'c' } }] } }],
    });
    expect(outcomeOf([pod])).toBe('held');
    expect(outcomeOf([pod, objectOf('v1', 'ConfigMap', 'c', {})])).toContain('has not started');
  });

  it.each<[string, ApiObject[], Pod[]?]>([
    ['Node lost is Ready although no kubelet runs', [nodeOf('lost')]],
    ['Node b is not Ready although its kubelet runs', [nodeOf('b', {}, {}, 'Unknown')]],
    ['reports its container main as running, but it is not', [readyPod('p')]],
    ['has not started its container main', [podOf('p', { nodeName: 'a' })]],
    [
      'is Failed, but its container main still runs',
      [],
      [podOf('p', { nodeName: 'a' }, {}, { phase: 'Failed' })],
    ],
    ['has outlived its owner ReplicaSet web', [], [readyPod('p', ownedBy(workload('ReplicaSet', {})))]],
    [
      'still held by the finalizer foregroundDeletion',
      [objectOf('v1', 'Secret', 's', {}, { ...deleting, finalizers: ['foregroundDeletion'] })],
    ],
    [
      'is Bound, but its volume v does not',
      [
        objectOf('v1', 'PersistentVolumeClaim', 'c', {
          spec: { volumeName: 'v' },
          status: { phase: 'Bound' },
        }),
      ],
    ],
    [
      'does not list p in its EndpointSlice',
      [objectOf('v1', 'Service', 's', { spec: { selector: { app: 'web' } } })],
      [readyPod('p')],
    ],
    [
      'status.currentHealthy 0 instead of 1',
      [objectOf('policy/v1', 'PodDisruptionBudget', 'b', { spec: { selector, minAvailable: 1 } })],
      [readyPod('p')],
    ],
    [
      'reports 1 of pods as used instead of 0',
      [
        objectOf('v1', 'ResourceQuota', 'q', {
          spec: { hard: { pods: '1' } },
          status: { hard: { pods: '1' }, used: { pods: '1' } },
        }),
      ],
    ],
    ['is done but not marked', [workload('Job', { completions: 1 }, { succeeded: 1 })]],
    ['has 0 active pods instead of 1', [workload('Job', { completions: 2 }, { succeeded: 1 })]],
    ['has no pod for a', [workload('DaemonSet', {}), revisionOf(workload('DaemonSet', {}))]],
  ])('reports: %s', (problem, objects, running) => {
    expect(outcomeOf(objects, running)).toContain(problem);
  });

  it('requires a ReplicaSet to have its pods, unless admission rejects them', () => {
    const withOnePod = (set: ApiObject): string => outcomeOf([set], [readyPod('p', ownedBy(set))]);
    const withoutAccount = { ...template, spec: { ...template.spec, serviceAccountName: 'missing' } };
    expect(withOnePod(workload('ReplicaSet', { replicas: 1 }))).toBe('held');
    expect(withOnePod(workload('ReplicaSet', { replicas: 2 }))).toContain('has 1 active pods instead of 2');
    expect(withOnePod(workload('ReplicaSet', { replicas: 2, template: withoutAccount }))).toBe('held');
    expect(withOnePod(workload('ReplicaSet', {}, one, { generation: 2 }))).toContain(
      'observedGeneration 0 instead of 2',
    );
  });

  it('requires a rollout to finish, unless its new pods are unavailable', () => {
    const withNewPod = (isReady: boolean): string => {
      const available = isReady ? 1 : 0;
      const counts = (total: number, ready: number) => ({
        replicas: total,
        fullyLabeledReplicas: 1,
        readyReplicas: ready,
        availableReplicas: ready,
      });
      const deployment = workload('Deployment', {}, { ...counts(2, 1 + available), updatedReplicas: 1 });
      const current = workload('ReplicaSet', {}, counts(1, available), {
        ...ownedBy(deployment),
        name: 'new',
        uid: 'new',
      });
      const old = workload(
        'ReplicaSet',
        { template: { ...template, metadata: {} } },
        one,
        ownedBy(deployment),
      );
      const gated = podOf('q', { schedulingGates: [{ name: 'gate' }] }, ownedBy(current));
      const running = [readyPod('p', ownedBy(old)), ...(isReady ? [readyPod('q', ownedBy(current))] : [])];
      return outcomeOf([deployment, current, old, ...(isReady ? [] : [gated])], running);
    };
    expect(withNewPod(false)).toBe('held');
    expect(withNewPod(true)).toContain('for 1 new and 1 old pods instead of 1 new ones, and could proceed');
  });

  it('requires a StatefulSet to update its pods above the partition', () => {
    const withPartition = (partition: number): string => {
      const set = workload(
        'StatefulSet',
        { updateStrategy: { rollingUpdate: { partition } } },
        { ...one, updatedReplicas: 0 },
      );
      return outcomeOf([set, revisionOf(set)], [readyPod('web-0', ownedBy(set))]);
    };
    expect(withPartition(1)).toBe('held');
    expect(withPartition(0)).toContain('has not updated the pod web-0');
  });

  it('reports an object that keeps changing, unless a CronJob explains it', () => {
    const secret = objectOf('v1', 'Secret', 's');
    const flapping = (...objects: ApiObject[]) =>
      firstViolation(new ClusterConverges(), [
        ...[...base, ...objects].map((object) => stored(object)),
        started(),
        ...Array.from({ length: 30 }, (_, i) => [1000 * i, stored(secret, 'MODIFIED'), sampled()]).flat(),
      ]);
    expect(flapping()).toBe(
      'the cluster does not stay converged: it changed 21 times after it had converged, most recently Secret default/s',
    );
    expect(flapping(objectOf('batch/v1', 'CronJob', 'c', { spec: {} }))).toBeUndefined();
  });

  it('lets a pod be evicted again and again by a taint that it tolerates for a time', () => {
    const taint = { key: 'spot', effect: 'NoExecute' as const };
    const restless = (tolerationSeconds) => {
      const pod = podOf('p', { tolerations: [{ ...taint, operator: 'Exists', tolerationSeconds }] });
      const state = new ClusterState();
      for (const object of [nodeOf('a', { taints: [taint] }), pod]) state.applyObject(object, false, 1);
      const inputs = { state, health: sampled().health, model: started().model };
      return restlessNamespaces(new Snapshot(inputs)).has('default');
    };
    expect([restless(5), restless(undefined)]).toEqual([true, false]);
  });

  it('times the eviction of each pod that has the same name on its own', () => {
    const taint = { key: 'spot', effect: 'NoExecute' };
    const spec = { nodeName: 'a', tolerations: [{ ...taint, operator: 'Exists', tolerationSeconds: 4 }] };
    const violationWith = (uidAt) =>
      firstViolation(new ClusterConverges(), [
        ...[...base.slice(1), nodeOf('a', { taints: [taint] })].map((each) => stored(each)),
        started(),
        ...Array.from({ length: 100 }, (_, i) => {
          const pod = podOf('db-0', spec, { uid: uidAt(i) }, readyStatus);
          return [
            4000 * i,
            stored(pod),
            container('started', pod),
            sampled(),
            4000 * i + 2000,
            sampled(),
            container('stopped', pod),
          ];
        }).flat(),
      ]);
    expect(violationWith(() => 'same')).toContain('was not evicted after its toleration');
    expect(violationWith((i) => `pod-${i}`)).toBeUndefined();
  });

  it('accepts an orphaned EndpointSlice, but not an Endpoints object, without its Service', () => {
    const managed = (apiVersion, kind, label, controller) =>
      objectOf(
        apiVersion,
        kind,
        'web',
        {},
        { labels: { [`${label}.kubernetes.io/managed-by`]: controller } },
      );
    const slice = managed(
      'discovery.k8s.io/v1',
      'EndpointSlice',
      'endpointslice',
      'endpointslice-controller.k8s.io',
    );
    expect(outcomeOf([slice])).toBe('held');
    expect(outcomeOf([managed('v1', 'Endpoints', 'endpoints', 'endpoint-controller')])).toContain(
      'Endpoints default/web has outlived its Service',
    );
  });
});

describe('the time that cluster-converges grants', () => {
  const set = workload('ReplicaSet', {}, {});
  const pod = readyPod('p', ownedBy(set));
  const cache = 'server-1 kube-controller-manager pods';

  /** Samples a ReplicaSet that has lost its pod every second, until the checker has a result. */
  function settle(relisted: boolean, faultsEndMillis = 0, factsAt: (seconds: number) => Fact[] = () => []) {
    const checker = new ClusterConverges();
    let seconds = 0;
    const bus = new ObservationBus(() => 1000 * seconds, [checker]);
    const facts = [...base, set].map((object) => stored(object));
    facts.push(
      caughtUp(cache),
      stored(pod),
      stored(pod, 'DELETED'),
      { ...caughtUp(cache), relisted },
      started(),
    );
    for (const fact of facts) bus.emit(fact);
    for (; ; seconds++) {
      for (const fact of factsAt(seconds)) bus.emit(fact);
      bus.emit(sampled({ disturbedAtMillis: Math.min(1000 * seconds, faultsEndMillis) }));
      if (bus.violations.length > 0) return `violated at ${seconds}`;
      if (checker.isDecided) return checker.exercised ? `held at ${seconds}` : checker.notice;
    }
  }

  it('grows with the duration of the faults', () => {
    expect(settle(false)).toBe('violated at 50');
    expect(settle(false, 20_000)).toBe('violated at 90');
    expect(settle(false, 100_000)).toBe('violated at 210');
  });

  it('includes the expiry of expectations only after a relist that skipped a pod', () => {
    expect(settle(true)).toBe('violated at 350');
  });

  it('lets the cluster become quiet after a long wait', () => {
    expect(settle(true, 0, (seconds) => (seconds === 300 ? [stored(set, 'DELETED')] : []))).toBe(
      'held at 303',
    );
  });

  it('is reported when it ends without a result', () => {
    expect(settle(false, Infinity)).toBe(
      'cluster-converges has no result after 218 s, because faults continued',
    );
  });
});

it('lets a Recreate rollback keep its old revision until the other ReplicaSet has no pods', () => {
  const templateOf = (image: string) => ({ spec: { containers: [{ name: 'main', image }] } });
  const spec = { template: templateOf('1'), strategy: { type: 'Recreate' }, selector: {} };
  const web = objectOf('apps/v1', 'Deployment', 'web', { spec });
  const ownerReferences = [
    { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: web.metadata.uid, controller: true },
  ];
  const setOf = (revision: string, replicas: number) =>
    objectOf(
      'apps/v1',
      'ReplicaSet',
      `web-${revision}`,
      { spec: { replicas: 0, template: templateOf(revision) }, status: { replicas } },
      { ownerReferences, annotations: { 'deployment.kubernetes.io/revision': revision } },
    );
  const problemsWith = (oldPods: number) => {
    const state = new ClusterState();
    for (const [i, one] of [web, setOf('1', 0), setOf('2', oldPods)].entries())
      state.applyObject(one, false, i + 1);
    const snapshot = new Snapshot({
      state,
      health: { upAgents: new Set(), clockErrorMillis: 0 },
      model: { timing: timingOf.fast },
      nowMillis: 0,
    } as never);
    return Array.from(rolloutReportDiscrepancies(snapshot), ({ problem }) => problem);
  };
  expect(problemsWith(1)).not.toContain('is not the newest revision');
  expect(problemsWith(0)).toContain('is not the newest revision');
});
