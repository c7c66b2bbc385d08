/** sim/checks/operations decides whether an application has recovered from an operation, and why it has not. */

import { mapOf } from '../../../src/api/formats/json.ts';
import { isNodeReady } from '../../../src/api/nodes/node-state.ts';
import { isPodReady, isPodTerminal, isPodTerminating } from '../../../src/api/pods/state.ts';
import type { HorizontalPodAutoscaler } from '../../../src/api/types/autoscaling.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import {
  daemonSets,
  deployments,
  horizontalPodAutoscalers,
  nodes,
  pods,
  replicaSets,
  replicationControllers,
  statefulSets,
} from '../../../src/client/resources.ts';
import { ClusterState, objectLabel } from '../../cluster/cluster-state.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';
import { isReallyReady } from '../../cluster/pod-problems.ts';
import type { Monitor, Unmet } from '../assertions/monitor.ts';

/** The fields that the kinds with replicas have in common. */
export interface Replicated extends ApiObject {
  readonly spec: { readonly replicas?: number; readonly paused?: boolean };
  readonly status?: { readonly observedGeneration?: number; readonly availableReplicas?: number };
}

export function listReplicated(state: ClusterState): readonly Replicated[] {
  return [deployments, statefulSets, replicaSets, replicationControllers].flatMap(({ group, kind }) =>
    state.list<Replicated>({ group, kind }),
  );
}

export function autoscalerOf(
  { kind, metadata }: ApiObject,
  state: ClusterState,
): HorizontalPodAutoscaler | undefined {
  return state
    .list(horizontalPodAutoscalers)
    .find(
      ({ metadata: { namespace }, spec: { scaleTargetRef } }) =>
        namespace === metadata.namespace &&
        scaleTargetRef.kind === kind &&
        scaleTargetRef.name === metadata.name,
    );
}

export function isServing(pod: Pod, state: ClusterState): boolean {
  return !isPodTerminating(pod) && isPodReady(pod) && isReallyReady(pod, state);
}

/** Returns the first reason why the application is not at rest, or undefined if it is. */
export function whyUnsettled(state: ClusterState): Unmet | undefined {
  for (const [object, problem] of problemsOf(state))
    return { message: `${objectLabel(object)} ${problem}`, objects: [objectLabel(object)] };
  return undefined;
}

function* problemsOf(state: ClusterState): Iterable<readonly [ApiObject, string]> {
  for (const node of state.list(nodes)) if (!isNodeReady(node)) yield [node, 'is not ready'];
  for (const workload of rollingWorkloads(state)) yield [workload, 'has not finished its rollout'];
  const replicated = listReplicated(state).filter(({ spec }) => spec.paused !== true);
  for (const workload of [...replicated, ...state.list(daemonSets)])
    if (workload.status?.observedGeneration !== workload.metadata.generation)
      yield [workload, 'has a change that its controller has not observed'];
  for (const workload of replicated) {
    const {
      spec: { replicas = 1 },
      status: { availableReplicas = 0 } = {},
    } = workload;
    if (availableReplicas !== replicas)
      yield [workload, `has ${availableReplicas} of ${replicas} replicas available`];
    // An autoscaler ignores a workload without replicas.
    const { minReplicas = 0, maxReplicas = Infinity } =
      (replicas > 0 && autoscalerOf(workload, state)?.spec) || {};
    if (replicas < minReplicas || replicas > maxReplicas)
      yield [workload, 'is outside the range of its autoscaler'];
  }
  for (const set of state.list(daemonSets))
    if ((set.status?.numberAvailable ?? 0) !== set.status?.desiredNumberScheduled)
      yield [set, 'is not available on all its nodes'];
  for (const pod of state.list(pods))
    if (pod.spec.restartPolicy === 'Always' && !isPodTerminal(pod) && !isServing(pod, state))
      yield [pod, 'is not serving'];
  for (const owner of ownersWithLostPods(state)) yield [owner, 'has fewer pods than its status reports'];
}

/** A controller does not update the status while it waits for a request, such as one that a webhook delays. */
function* ownersWithLostPods(state: ClusterState): Iterable<ApiObject> {
  const counts = new Map<string, number>();
  for (const { uid } of state.list(pods).flatMap(({ metadata }) => metadata.ownerReferences ?? []))
    counts.set(uid, (counts.get(uid) ?? 0) + 1);
  const lacks = ({ metadata }: ApiObject, reported = 0): boolean =>
    (counts.get(metadata.uid) ?? 0) < reported;
  yield* listReplicated(state).filter(
    (one) => one.kind !== deployments.kind && lacks(one, one.status?.availableReplicas),
  );
  yield* state.list(daemonSets).filter((one) => lacks(one, one.status?.numberAvailable));
}

/** Yields the workloads whose controllers have yet to create pods of the current template. */
export function* rollingWorkloads(state: ClusterState): Iterable<ApiObject> {
  yield* state
    .list(deployments)
    .filter(
      ({ spec, status }) => spec.paused !== true && (status?.updatedReplicas ?? 0) < (spec.replicas ?? 1),
    );
  yield* state
    .list(statefulSets)
    .filter(
      ({ spec: { updateStrategy, replicas = 1 }, status }) =>
        updateStrategy?.type !== 'OnDelete' &&
        (status?.updatedReplicas ?? 0) < replicas - (updateStrategy?.rollingUpdate?.partition ?? 0),
    );
  yield* state
    .list(daemonSets)
    .filter(
      ({ spec, status }) =>
        spec.updateStrategy?.type !== 'OnDelete' &&
        (status?.updatedNumberScheduled ?? 0) < (status?.desiredNumberScheduled ?? 0),
    );
}

function updatedPodsOf(workload: ApiObject): number {
  const { updatedReplicas, updatedNumberScheduled } = mapOf(mapOf(workload)['status']);
  return Number(updatedReplicas ?? updatedNumberScheduled ?? 0);
}

/** Bounds a wait for workloads that lose and replace pods without end. */
const progressStepsMax = 200;

/** The condition `settled: true`. As with `progressDeadlineSeconds`, a rollout may take long while it progresses. */
export class Settled implements Monitor {
  readonly name: string;
  readonly factTypes: readonly FactType[] = ['object-changed', 'container-changed'];
  progressMillis = 0;
  /** By the UID of a workload. */
  readonly #progressSteps = new Map<string, number>();
  #state = new ClusterState();
  /** Undefined if the state has changed since the last evaluation. */
  #holds: boolean | undefined;

  constructor(name: string) {
    this.name = name;
  }

  get holds(): boolean {
    return (this.#holds ??= whyUnsettled(this.#state) === undefined);
  }

  observe(observation: Observation, state: ClusterState): void {
    this.#state = state;
    if (observation.type !== 'object-changed' || observation.object.kind !== 'Lease') this.#holds = undefined;
    if (observation.type !== 'object-changed' || observation.previous === undefined) return;
    const { uid, generation = 1 } = observation.object.metadata;
    if (generation === 1 || updatedPodsOf(observation.object) <= updatedPodsOf(observation.previous)) return;
    const steps = (this.#progressSteps.get(uid) ?? 0) + 1;
    this.#progressSteps.set(uid, steps);
    if (steps <= progressStepsMax) this.progressMillis = observation.atMillis;
  }

  explain(): Unmet {
    return whyUnsettled(this.#state)!;
  }
}
