/** The exemptions that let a workload controller wait. */
import { vi } from 'vitest';

import { Snapshot } from '../../../../sim/checks/checkers/cluster/convergence/snapshot.ts';
import { Deadlines } from '../../../../sim/checks/rules/deadlines.ts';
import { duesOf, overdueText } from '../../../../sim/checks/rules/goal.ts';
import { goals } from '../../../../sim/checks/rules/registry.ts';
import { controllerUser } from '../../../../sim/cluster/api-request.ts';
import { ObservationBus } from '../../../../sim/cluster/observations.ts';
import { ApiModel } from '../../../../sim/swarm/component/api/api-model.ts';
import type { Fact } from '../checker-facts.ts';
import { caughtUp, sampled, stored } from '../cluster-facts.ts';
import { object } from '../workloads/workload-facts.ts';
import type { CasesOfExemptions } from './cases.ts';
import { create, createWorkload, runComponent, selector, templateOf } from './workload-runs.ts';

const template = templateOf('app:0');
const workload = (kind: string, spec = {}, status = {}, name = 'web') =>
  object(kind, name, { spec: { selector, template, ...spec }, status });
const revisionOf = (owner) => object('ControllerRevision', 'web-1', { owner, data: { spec: { template } } });
const podOf = (name: string, owner, fields = {}) =>
  object('Pod', name, { owner, metadata: { labels: selector.matchLabels }, ...fields });

/** Samples a goal until `untilSeconds` while no controller acts, and returns the first missed deadline. */
function missedDeadline(name: string, untilSeconds: number, facts: Fact[], laterFacts = {}): string[] {
  const goal = goals.find((one) => one.name === name)!;
  const deadlines = new Deadlines();
  let nowMillis = 0;
  const bus = new ObservationBus(() => nowMillis, []);
  for (const fact of [stored(object('Namespace', 'default')), ...facts]) bus.emit(fact);
  for (; nowMillis <= 1000 * untilSeconds; nowMillis += 1000) {
    for (const fact of laterFacts[nowMillis / 1000] ?? []) bus.emit(fact);
    const snapshot = new Snapshot({ ...sampled(), state: bus.state, nowMillis });
    const overdue = deadlines.sample(nowMillis, duesOf(goal, snapshot, 0));
    if (overdue !== undefined) return [overdueText(overdue)];
  }
  return [];
}

const parallel = { replicas: 2, podManagementPolicy: 'Parallel' };

/** A Parallel StatefulSet has no pods, and a foreign pod has the name `taken`. */
function idleStatefulSet(taken: string, isFreed: boolean): string[] {
  const set = workload('StatefulSet', parallel);
  const foreign = object('Pod', taken);
  const facts = [set, revisionOf(set), foreign].map((one) => stored(one));
  return missedDeadline(
    'statefulsets-converge',
    30,
    facts,
    isFreed ? { 5: [stored(foreign, 'DELETED')] } : {},
  );
}

const underPressure = { status: { conditions: [{ type: 'DiskPressure', status: 'True' }] } };

/** The controller keeps a failed pod until it is 10 s old, by a timestamp from a clock that is 8 s ahead. */
async function failPodWithSkewedClock(): Promise<string[]> {
  const original = ApiModel.prototype.create;
  const spy = vi.spyOn(ApiModel.prototype, 'create').mockImplementation(function (...args) {
    const { wallMillis } = this;
    this.wallMillis = () => wallMillis() + 8000;
    try {
      return original.apply(this, args);
    } finally {
      this.wallMillis = wallMillis;
    }
  });
  const fail = { at: '1s', 'pod-state': { pod: 0, state: 'failed' } };
  return runComponent(
    'daemonset',
    create('nodes', 'a', underPressure),
    createWorkload('daemonsets'),
    fail,
  ).finally(() => spy.mockRestore());
}

/** A DaemonSet keeps a failed pod on the node `a`. */
function keepFailedPod(nodeUnderPressure: string, seconds: number): string[] {
  const counts = { desiredNumberScheduled: 2, currentNumberScheduled: 2, updatedNumberScheduled: 2 };
  const set = workload('DaemonSet', {}, { ...counts, numberUnavailable: 2 });
  const metadata = { labels: { ...selector.matchLabels, 'controller-revision-hash': '1' } };
  const objects = Object.entries({ a: 'Failed', b: 'Running' }).flatMap(([nodeName, phase]) => [
    object('Node', nodeName, nodeName === nodeUnderPressure ? underPressure : {}),
    podOf(`web-${nodeName}`, set, { metadata, spec: { nodeName }, status: { phase } }),
  ]);
  const facts = [set, revisionOf(set), ...objects].map((one) => stored(one));
  return missedDeadline('daemonsets-converge', seconds, facts);
}

const [web, other] = [workload('ReplicaSet'), workload('ReplicaSet', { replicas: 0 }, {}, 'other')];

/** The ReplicaSet `web` lacks its pod, and a guest has written the status of `reconciled`. */
function backOff(reconciled, seconds: number): string[] {
  const request = { user: controllerUser('replicaset-controller'), guest: 'app', subresource: 'status' };
  const facts = [stored(web), stored(other), stored(reconciled, 'MODIFIED', request)];
  return missedDeadline('replicasets-converge', seconds, facts);
}

/** The ReplicaSet `web` lacks its pod, and a relist has skipped the whole life of a pod of `owner`. */
function missPod(owner, seconds: number): string[] {
  const cache = 'server-1 kube-controller-manager pods';
  const pod = podOf('missed', owner);
  const facts = [stored(web), stored(other), caughtUp(cache), stored(pod), stored(pod, 'DELETED')];
  return missedDeadline('replicasets-converge', seconds, [...facts, { ...caughtUp(cache), relisted: true }]);
}

export const workloadWaitCases: CasesOfExemptions = {
  'exempt-blocked-ordinal': {
    violation: /StatefulSet default\/web has not created the pod web-\d/,
    needs: () =>
      runComponent(
        'statefulset',
        create('pods', 'web-0', { spec: template.spec }),
        createWorkload('statefulsets', parallel),
      ),
    otherObject: () => idleStatefulSet('other-0', false),
    otherTime: () => idleStatefulSet('web-0', true),
  },
  'exempt-failed-daemon-pod': {
    violation: /DaemonSet default\/web has not deleted the pod/,
    needs: failPodWithSkewedClock,
    otherObject: () => keepFailedPod('b', 15),
    otherTime: () => keepFailedPod('a', 35),
  },
  'exempt-guest-backoff': {
    violation: /ReplicaSet default\/web has 0 active pods instead of 1/,
    needs: () => backOff(web, 1000),
    otherObject: () => backOff(other, 15),
    otherTime: () => backOff(web, 1015),
  },
  'exempt-missed-pod-event': {
    violation: /ReplicaSet default\/web has 0 active pods instead of 1/,
    needs: () =>
      runComponent(
        'replicaset',
        { at: '5s', stale: { resource: 'pods', for: '10s', end: 'compact' } },
        { ...createWorkload('replicasets'), at: '6s' },
        { at: '8s', delete: { resource: 'pods', object: 0, gracePeriodSeconds: 0 } },
      ),
    otherObject: () => missPod(other, 15),
    otherTime: () => missPod(web, 315),
  },
};
