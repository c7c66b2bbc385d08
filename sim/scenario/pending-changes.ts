/** Finds the rollouts, the terminations of pods and the autoscalers' changes that are under way, for which a run must wait. */

import { equalJson, mapOf } from '../../src/api/formats/json.ts';
import { isNodeReady } from '../../src/api/nodes/node-state.ts';
import { allContainers } from '../../src/api/pods/all-containers.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import { sum } from '../../src/base/lists.ts';
import {
  daemonSets,
  deployments,
  horizontalPodAutoscalers,
  nodes,
  statefulSets,
} from '../../src/client/resources.ts';
import { rollingWorkloads } from '../checks/operations/settled.ts';
import { isKind, objectLabel, type ClusterState } from '../cluster/cluster-state.ts';
import type { Observation } from '../cluster/observations.ts';
import type { Wait } from './growth-waits.ts';

/** The time for a controller to act and for a pod to become ready, beyond what the scenario states. */
const patienceMillis = 60_000;
const scaleDownWindowSecondsDefault = 300;
/** The reasons with which an autoscaler reports that it recommends another number of replicas than it has set. */
const delayReasons = new Set(['ScaleDownStabilized', 'ScaleUpStabilized', 'ScaleDownLimit', 'ScaleUpLimit']);

export class PendingChanges {
  /** By the UID of a workload: when it last got a new spec, updated a pod or removed an old one. */
  readonly #progressMillis = new Map<string, number>();
  /** By the UID of an autoscaler: when it last lowered its number of replicas. */
  readonly #scaledDownMillis = new Map<string, number>();
  /** By the UID of a deleted pod that may still run. */
  readonly #graceEndMillis = new Map<string, number>();
  /** The UIDs of the workloads whose pod template has changed. */
  readonly #updated = new Set<string>();

  observe(observation: Observation): void {
    if (observation.type !== 'object-changed' || observation.previous === undefined) return;
    const { object, previous, atMillis } = observation;
    const { uid } = object.metadata;
    if (object.kind === 'Pod' && object.metadata.deletionTimestamp !== previous.metadata.deletionTimestamp)
      this.#graceEndMillis.set(uid, atMillis + 1000 * (object.metadata.deletionGracePeriodSeconds ?? 0));
    else if (isKind(object, horizontalPodAutoscalers) && isKind(previous, horizontalPodAutoscalers)) {
      if ((object.status?.desiredReplicas ?? 0) < (previous.status?.desiredReplicas ?? 0))
        this.#scaledDownMillis.set(uid, atMillis);
    } else if ([deployments, statefulSets, daemonSets].some(({ kind }) => kind === object.kind)) {
      const [now, before] = [progressOf(object), progressOf(previous)];
      const isNew = !equalJson(now.template, before.template);
      if (isNew) this.#updated.add(uid);
      if (isNew || now.updated > before.updated || now.old < before.old)
        this.#progressMillis.set(uid, atMillis);
    }
  }

  /** Returns the workloads that have got a new template, and have not replaced all their pods. */
  rollouts(state: ClusterState): readonly ApiObject[] {
    const surging = state
      .list(deployments)
      .filter((one) => one.spec.paused !== true && progressOf(one).old > 0);
    return [...new Set([...rollingWorkloads(state), ...surging])].filter(({ metadata }) =>
      this.#updated.has(metadata.uid),
    );
  }

  /** `podMillis` is the longest time that a behaviour states for the replacement of a pod. */
  *waits(state: ClusterState, lastCauseMillis: number, podMillis: number): Iterable<Wait> {
    for (const workload of this.rollouts(state)) {
      const sinceMillis = Math.max(lastCauseMillis, this.#progressMillis.get(workload.metadata.uid) ?? 0);
      const readyMillis = 1000 * Number(mapOf(mapOf(workload)['spec'])['minReadySeconds'] ?? 0);
      const { spec } = mapOf(progressOf(workload).template) as unknown as Pod;
      const probes = allContainers(spec).flatMap(({ startupProbe, readinessProbe }) =>
        [startupProbe ?? [], readinessProbe ?? []].flat(),
      );
      const probeSeconds = probes.map(
        ({ initialDelaySeconds = 0, periodSeconds = 10, successThreshold = 1 }) =>
          initialDelaySeconds + periodSeconds * successThreshold,
      );
      const ownMillis = readyMillis + 1000 * (sum(probeSeconds) + (spec.terminationGracePeriodSeconds ?? 0));
      yield [sinceMillis + podMillis + ownMillis + patienceMillis, rolloutEvent(workload)];
    }
    for (const [uid, untilMillis] of this.#graceEndMillis) {
      const [running] = state.containers(uid);
      const node = running && state.get(nodes, undefined, running.node);
      if (running === undefined) this.#graceEndMillis.delete(uid);
      else if (node !== undefined && isNodeReady(node)) yield [untilMillis, 'the end of a grace period'];
    }
    for (const autoscaler of state.list(horizontalPodAutoscalers)) {
      const { metadata, spec, status } = autoscaler;
      if (status?.conditions?.some(({ reason = '' }) => delayReasons.has(reason)) !== true) continue;
      const { scaleUp, scaleDown } = spec.behavior ?? {};
      const seconds = Math.max(
        scaleUp?.stabilizationWindowSeconds ?? 0,
        scaleDown?.stabilizationWindowSeconds ?? scaleDownWindowSecondsDefault,
        ...[scaleUp, scaleDown]
          .flatMap((rules) => rules?.policies ?? [])
          .map(({ periodSeconds }) => periodSeconds),
      );
      // A load near a threshold keeps an autoscaler in its window, so only a cause or a scale-down extends the wait.
      const sinceMillis = Math.max(lastCauseMillis, this.#scaledDownMillis.get(metadata.uid) ?? 0);
      yield [
        sinceMillis + 1000 * seconds + 2 * patienceMillis,
        `the change that ${objectLabel(autoscaler)} recommends`,
      ];
    }
  }
}

export function rolloutEvent(workload: ApiObject): string {
  return `the end of the rollout of ${objectLabel(workload)}`;
}

function progressOf(workload: ApiObject) {
  const { replicas = 0, updatedReplicas, updatedNumberScheduled } = mapOf(mapOf(workload)['status']);
  const updated = Number(updatedReplicas ?? updatedNumberScheduled ?? 0);
  return { template: mapOf(mapOf(workload)['spec'])['template'], updated, old: Number(replicas) - updated };
}
