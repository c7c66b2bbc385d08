/** Replaces the pods of workloads as `kubectl rollout restart` does, to find the rollouts that stall. */

import { scaleIntOrPercent } from '../../src/api/formats/int-or-percent.ts';
import { equalJson } from '../../src/api/formats/json.ts';
import type { DaemonSet, Deployment } from '../../src/api/types/apps.ts';
import { boundsOf, type Bounds } from '../../src/api/pods/rollout-bounds.ts';
import type { PodShape } from '../../src/scheduler/state/pod-view.ts';
import { RandomStream } from '../scheduling/statistics/random-stream.ts';
import { shuffle, type Run } from './arrange.ts';
import { groupByApplication, nextViewOf, type PlanPod } from './inventory.ts';
import type { Placement } from './placement.ts';

/** The names of the applications that are left with a pending pod, and the reasons. */
type Stalls = ReadonlyMap<string, string>;

const outdatedShapes = new WeakMap<PodShape, PodShape>();

/** Tries each rollout on its own, and undoes it. A Deployment that may stop a pod first can reuse that pod's room. */
export function findStalledRollouts({ seed }: Run, placement: Placement): Stalls {
  const stalls = [...groupByApplication(placedPods(placement))].flatMap(([{ kind }, pods]) => {
    if (kind === 'DaemonSet') return [...rollOutDaemons(placement, pods)];
    const isAtRisk =
      kind === 'StatefulSet' || (kind === 'Deployment' && boundsFor(pods).maxUnavailable === 0);
    return isAtRisk ? [...placement.trial(() => rollOut(placement, pods, seed))] : [];
  });
  return new Map(stalls);
}

/** Restarts all Deployments at once, and leaves their pods where the scheduler puts them. */
export function restartDeployments({ seed }: Run, placement: Placement): Stalls {
  const pods = placedPods(placement).filter(({ application }) => application.kind === 'Deployment');
  const stalls = placement.blindly(() => rollOut(placement, shuffle(pods, seed), seed));
  const misplaced = [...placement.findMisplaced(pods)];
  return new Map([
    ...misplaced.map(([{ application }, reason]) => [application.name, reason] as const),
    ...stalls,
  ]);
}

function placedPods(placement: Placement): readonly PlanPod[] {
  const pods = [...placement.nodes.values()].flatMap((node) => placement.podsOn(node));
  return pods.filter((pod) => !pod.isPlaceholder);
}

function boundsFor(pods: readonly PlanPod[]): Bounds {
  const { kind, spec } = pods[0]!.application;
  if (kind === 'StatefulSet') return { maxSurge: 0, maxUnavailable: 1 };
  const deployment = { spec: { ...spec, replicas: pods.length } } as unknown as Deployment;
  const isRecreated = deployment.spec.strategy?.type === 'Recreate';
  return isRecreated ? { maxSurge: 0, maxUnavailable: pods.length } : boundsOf(deployment);
}

/** Outdated copies take the places of the pods, so that the pods themselves can be the new revision. */
function rollOut(placement: Placement, pods: readonly PlanPod[], seed: number): Stalls {
  const random = new RandomStream(`plan/rollout/${seed}`);
  const isPlaced = (pod: PlanPod): boolean => placement.nodeOf(pod) !== undefined;
  const rollouts = Array.from(groupByApplication(pods).values(), (replicas) => {
    const byNode = Map.groupBy(replicas, (pod) => placement.nodeOf(pod));
    // A ReplicaSet first deletes the pods that share a node.
    const waiting = replicas
      .map((pod) => ({ pod, rank: byNode.get(placement.nodeOf(pod))!.length + random.integer(1000) / 1000 }))
      .toSorted((a, b) => b.rank - a.rank)
      .map(({ pod }) => pod);
    const old = waiting.map((pod) => placement.substitute(pod, outdated(pod, placement)));
    return { replicas, waiting, old, ...boundsFor(replicas) };
  });
  const deleted = new Set<PlanPod>();
  let pending: ReadonlyMap<PlanPod, string> = new Map();
  // Each round but the last deletes or creates a pod.
  for (;;) {
    const deletedBefore = deleted.size;
    const created = rollouts.flatMap(({ replicas, waiting, old, maxSurge, maxUnavailable }) => {
      const needed = replicas.length - maxUnavailable - replicas.filter(isPlaced).length;
      for (const pod of old.splice(0, old.length - needed)) {
        placement.evict(pod);
        deleted.add(pod);
      }
      return waiting.splice(0, waiting.length + maxSurge - old.length);
    });
    if (created.length === 0 && deleted.size === deletedBefore) break;
    pending = placement.schedule([...pending.keys(), ...created].filter((pod) => !deleted.has(pod))).unfit;
  }
  const stalled = [...pending].filter(([pod]) => !pod.isPlaceholder);
  return new Map(stalled.map(([{ application }, reason]) => [application.name, reason]));
}

/** A DaemonSet needs room for its next pod on each of its nodes, and with `maxSurge` beside the present one. */
function rollOutDaemons(placement: Placement, pods: readonly PlanPod[]): Stalls {
  const { name, spec } = pods[0]!.application;
  const { maxSurge = 0 } = (spec as DaemonSet['spec'] | undefined)?.updateStrategy?.rollingUpdate ?? {};
  const surges = scaleIntOrPercent(maxSurge, pods.length, Math.ceil) > 0;
  const grows = (pod: PlanPod): boolean =>
    !equalJson(nextViewOf(pod).shape.requests, pod.view.shape.requests);
  const full = (surges ? pods : pods.filter(grows)).find(
    (pod) =>
      !placement.trial(() => placement.move(surges ? outdated(pod, placement) : pod, placement.nodeOf(pod)!)),
  );
  return new Map(
    full && [
      [name, `node ${placement.nodeOf(full)} has no room for ${surges ? 'a second' : 'its next'} pod`],
    ],
  );
}

/** The copy has another template hash, also in the selectors into which `matchLabelKeys` has put it. */
function outdated(pod: PlanPod, placement: Placement): PlanPod {
  const { shape, uid } = placement.nodeOf(pod) === pod.view.nodeName ? pod.view : nextViewOf(pod);
  const hash = shape.labels['pod-template-hash'];
  if (hash && !outdatedShapes.has(shape)) {
    const text = JSON.stringify({ labels: shape.labels, affinity: shape.affinity });
    const changed = JSON.parse(text, (_, value: unknown) =>
      value === hash ? `${hash}-old` : value,
    ) as object;
    outdatedShapes.set(shape, { ...shape, ...changed });
  }
  return { ...pod, view: { ...pod.view, uid: `${uid}-old`, shape: outdatedShapes.get(shape) ?? shape } };
}
