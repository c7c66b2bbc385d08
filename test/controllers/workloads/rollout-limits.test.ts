import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { formatTime } from '../../../src/api/formats/time.ts';
import * as daemonSet from '../../../src/controllers/workloads/daemonset-decision.ts';
import { planJob } from '../../../src/controllers/workloads/job-decision.ts';
import { scale } from '../../../src/controllers/workloads/replicaset-decision.ts';
import { proportionalSizes, rollingStep } from '../../../src/controllers/workloads/rollout.ts';
import * as statefulSet from '../../../src/controllers/workloads/statefulset-decision.ts';
import { meta, pod } from '../builders.ts';

const nowMillis = Date.parse('2026-11-23T01:00:00Z');
const minReadySeconds = 30;
const states = ['available', 'waiting', 'unready', 'terminating', 'failed'];
const names = (pods) => pods.map(({ metadata }) => metadata.name);

/** A pod in the state `waiting` is ready, but not yet for `minReadySeconds`. */
function podIn(name, { state = 'available', revision = 'old', node = 'a', cost = 0 }) {
  const metadata = {
    labels: { 'controller-revision-hash': revision },
    annotations: { 'controller.kubernetes.io/pod-deletion-cost': `${cost}` },
    ...(state === 'terminating' && { deletionTimestamp: formatTime(nowMillis) }),
  };
  const readySince = formatTime(nowMillis - (state === 'waiting' ? 1000 : 60_000));
  const ready = state !== 'unready' && state !== 'failed';
  return {
    ...pod(name, { node, ready, readySince, phase: state === 'failed' ? 'Failed' : 'Running', metadata }),
    state,
  };
}

const limits = fc.oneof(
  fc.integer({ min: 1, max: 4 }),
  fc.integer({ min: 1, max: 100 }).map((percent) => `${percent}%`),
);
const resolve = (limit, total, round) =>
  typeof limit === 'number' ? limit : round((Number.parseInt(limit) * total) / 100);
const replicaIn = (possible) =>
  fc.record({
    state: fc.oneof({ arbitrary: fc.constant('available'), weight: 3 }, fc.constantFrom(...possible)),
    revision: fc.constantFrom('old', 'old', 'new'),
    node: fc.constantFrom('a', 'b'),
    cost: fc.integer({ min: 0, max: 2 }),
  });
/** An undefined item is a missing pod. */
const replicaLists = fc.array(fc.option(replicaIn(states), { nil: undefined, freq: 12 }), { maxLength: 9 });
const check = (...parts) => fc.assert(fc.property(...parts), { numRuns: 1500 });
const countAvailable = (pods) => pods.filter(({ state }) => state === 'available').length;

/** Failures can exceed the limit, but the controller's deletions must not. */
function expectWithinLimit(pods, removed, availableMin) {
  const kept = countAvailable(pods.filter((one) => !removed.includes(one)));
  expect(kept).toBeGreaterThanOrEqual(Math.min(availableMin, countAvailable(pods)));
}

function stepStatefulSet(replicas, rollingUpdate, podManagementPolicy = 'Parallel', start = 0) {
  const updateStrategy = { type: 'RollingUpdate', rollingUpdate };
  const spec = { replicas: replicas.length, ordinals: { start }, minReadySeconds, podManagementPolicy };
  const pods = replicas.map((replica, i) => replica && podIn(`db-${start + i}`, replica));
  const set = { metadata: meta('db'), spec: { ...spec, updateStrategy } };
  return { pods, ...statefulSet.nextSteps(set, pods.filter(Boolean), 'new', nowMillis) };
}

function stepDaemonSet(replicasByNode, rollingUpdate) {
  const spec = { minReadySeconds, template: { spec: {} }, updateStrategy: { rollingUpdate } };
  const set = { metadata: meta('agent'), spec };
  const nodes = replicasByNode.map((_, i) => ({ metadata: meta(`n${i}`), spec: {} }));
  const pods = replicasByNode.flatMap((replicas, i) =>
    replicas.map((replica) => podIn(`${replica.revision ?? 'old'}-${i}`, { ...replica, node: `n${i}` })),
  );
  const placement = { nodes, pods, settled: 0 };
  const status = daemonSet.calculateStatus(set, placement, { hash: 'new' }, nowMillis);
  return { pods, status, ...daemonSet.nextSteps(set, placement, 'new', nowMillis) };
}

describe('from any state, a rollout stays within maxUnavailable', () => {
  it('for a StatefulSet', () => {
    const policies = fc.constantFrom('Parallel', 'OrderedReady');
    return check(
      replicaLists,
      limits,
      fc.nat(3),
      policies,
      fc.nat(2),
      (replicas, maxUnavailable, partition, ...more) => {
        const { pods, remove } = stepStatefulSet(replicas, { maxUnavailable, partition }, ...more);
        const updatable = pods.slice(partition);
        const limit = Math.max(1, resolve(maxUnavailable, updatable.length, Math.floor));
        expectWithinLimit(updatable.filter(Boolean), remove, updatable.length - limit);
        expectWithinLimit(pods.slice(0, partition).filter(Boolean), remove, Infinity);
        expect(new Set(remove).size).toBe(remove.length);
      },
    );
  });

  it('for a DaemonSet', () => {
    return check(replicaLists, limits, fc.boolean(), (replicas, limit, surges) => {
      const rollingUpdate = surges ? { maxSurge: limit, maxUnavailable: 0 } : { maxUnavailable: limit };
      const byNode = replicas.map((replica) => (replica ? [replica] : []));
      const { pods, create, remove } = stepDaemonSet(byNode, rollingUpdate);
      const count = resolve(limit, replicas.length, Math.ceil);
      expectWithinLimit(pods, remove, replicas.length - (surges ? 0 : count));
      const doubled = pods.filter(({ spec }) => create.includes(spec.nodeName));
      expect(countAvailable(doubled)).toBeLessThanOrEqual(surges ? count : 0);
    });
  });

  it('for a Deployment and its ReplicaSets', () => {
    const sets = fc.array(fc.array(replicaIn(states.slice(0, 3)), { maxLength: 5 }), {
      minLength: 2,
      maxLength: 3,
    });
    return check(sets, fc.nat(2), limits, fc.nat(2), (replicasBySet, missing, maxUnavailable, maxSurge) => {
      const podsBySet = replicasBySet.map((own, i) => own.map((replica, j) => podIn(`${i}-${j}`, replica)));
      const pods = podsBySet.flat();
      const replicas = Math.max(podsBySet[0].length, pods.length - missing);
      const [newest, ...old] = podsBySet.map((own, i) => ({
        metadata: meta(`${i}`),
        spec: { replicas: own.length, minReadySeconds },
        status: { availableReplicas: countAvailable(own) },
      }));
      const deployment = { spec: { replicas, strategy: { rollingUpdate: { maxUnavailable, maxSurge } } } };
      const removed = rollingStep(deployment, newest, old).flatMap(({ set, replicas: size }) => {
        const resized = { ...set, spec: { ...set.spec, replicas: size } };
        return scale(resized, podsBySet[set.metadata.name], nowMillis).deletions;
      });
      const limit = Math.max(resolve(maxUnavailable, replicas, Math.floor), maxSurge === 0 ? 1 : 0);
      expectWithinLimit(pods, removed, replicas - limit);
    });
  });
});

describe('as in the code of Kubernetes', () => {
  const unready = { state: 'unready' };
  it.each([
    ['rounds a percentage down', [{}, {}, {}], { maxUnavailable: '50%' }, ['db-2']],
    ['rounds it to at least 1', [{}, {}, {}], { maxUnavailable: '1%' }, ['db-2']],
    ['uses all of its limit', [{}, {}, {}, {}], { maxUnavailable: '50%' }, ['db-3', 'db-2']],
    [
      'takes the percentage from the partition on',
      [{}, {}, {}, {}],
      { maxUnavailable: '50%', partition: 2 },
      ['db-3'],
    ],
    ['replaces only the pod that is down', [unready, {}, {}], {}, ['db-0']],
    ['waits for a lower ordinal', [{ ...unready, revision: 'new' }, {}, {}], {}, []],
    ['does not wait for a pod below the partition', [unready, {}, {}], { partition: 2 }, ['db-2']],
  ])('a StatefulSet %s', (_name, replicas, rollingUpdate, expected) => {
    expect(names(stepStatefulSet(replicas, rollingUpdate).remove)).toEqual(expected);
  });

  it('a StatefulSet with OnDelete advances its current revision', () => {
    const set = { metadata: meta('db'), spec: { replicas: 1, updateStrategy: { type: 'OnDelete' } } };
    const revisions = { currentRevision: 'old', updateRevision: 'new' };
    const status = statefulSet.calculateStatus(
      set,
      [podIn('db-0', { revision: 'new' })],
      revisions,
      nowMillis,
    );
    expect(status).toMatchObject({ currentRevision: 'new', currentReplicas: 1 });
  });

  it('a DaemonSet counts a terminating pod, and waits for it only without a surge', () => {
    const byNode = [[{ state: 'terminating' }]];
    expect(stepDaemonSet(byNode, {})).toMatchObject({ create: [], status: { currentNumberScheduled: 1 } });
    expect(stepDaemonSet(byNode, { maxSurge: 1 }).create).toEqual(['n0']);
  });

  it('a DaemonSet spends no surge on a node whose old pod is not ready', () => {
    const steps = stepDaemonSet([[unready, { ...unready, revision: 'new' }], [{}]], { maxSurge: 1 });
    expect([names(steps.remove), steps.create]).toEqual([['old-0'], ['n1']]);
  });

  it('a Deployment stops distributing replicas once all are assigned', () => {
    const setOf = (name, replicas, max) => ({
      metadata: meta(name, { annotations: { 'deployment.kubernetes.io/max-replicas': `${max}` } }),
      spec: { replicas },
    });
    const deployment = { spec: { replicas: 11, strategy: { rollingUpdate: { maxSurge: 0 } } } };
    const sizes = proportionalSizes(deployment, setOf('a', 6, 8), [setOf('b', 4, 20)]);
    expect(sizes.map(({ replicas }) => replicas)).toEqual([7, 4]);
  });

  it("a ReplicaSet first leaves the nodes that have the most of its Deployment's pods", () => {
    const pods = ['a', 'b'].map((node) => podIn(node, { node }));
    const { deletions } = scale({ metadata: {}, spec: {} }, pods, nowMillis, {
      findRelatedNodes: () => ['b'],
    });
    expect(names(deletions)).toEqual(['b']);
  });

  it('a Job deletes its youngest pod, and none after a success if it has no completions', () => {
    const pods = [50, 40].map((seconds) =>
      pod(`${100 - seconds}`, { node: 'a', ready: true, readySince: formatTime(nowMillis - 1000 * seconds) }),
    );
    const job = { metadata: meta('work'), spec: { parallelism: 1, template: { spec: {} } } };
    const removedWith = (status) =>
      planJob({ ...job, status }, pods, nowMillis, { correct: (at) => at }).remove;
    expect([names(removedWith({})), removedWith({ succeeded: 1 })]).toEqual([['60'], []]);
  });
});
