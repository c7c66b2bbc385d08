import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { deployments, pods, statefulSets } from '../../../src/client/resources.ts';
import { controllerOf } from '../../../src/controllers/ownership.ts';
import { entryOf } from '../../cluster/causes/table.ts';
import { isKind } from '../../cluster/cluster-state.ts';
import type { Observation } from '../../cluster/observations.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import { blame, type Cause, type Diagnosis } from '../../cluster/service-report.ts';
import { isServing } from '../operations/settled.ts';
import type { Evidence } from './evidence.ts';
import { podObstacle } from './pod-obstacle.ts';
import { creationObstacle } from './stall-causes.ts';

/** A shorter loss is part of an ordinary replacement. */
const lastingMillis = 60_000;
/** A replacement can wait for a short time without a fault of its own, for example until an old pod has stopped. */
const blockedMillisMin = 20_000;
/** Any pod with an identity or a disk waits for its lost node, whatever its manifest says. */
const inherentObstacles = new Set<Diagnosis['reason']>([
  'stuck-terminating',
  'volume-pinned',
  'volume-attach',
]);

/** The last times at which a workload had all its replicas, at least half of them, and no blocked replacement. */
interface Marks {
  readonly replicas: number;
  readonly fullMillis: number;
  halfMillis: number;
  unblockedMillis: number;
}

/** Finds workloads that keep serving, but with fewer replicas than they should have for a long time. */
export class CapacityWatcher {
  readonly everyMillis = 5000;
  readonly #evidence: Evidence;
  /** Both are by the UID of a workload. */
  readonly #marks = new Map<string, Marks>();
  readonly #found = new Map<string, Cause>();

  constructor(evidence: Evidence) {
    this.#evidence = evidence;
  }

  /** Records the eviction of a pod that is meant to keep running, and that no controller replaces. */
  observe(observation: Observation): void {
    if (observation.type !== 'object-changed' || observation.change !== 'DELETED') return;
    const { object: pod } = observation;
    if (!isKind(pod, pods) || controllerOf(pod) !== undefined || pod.spec.restartPolicy !== 'Always') return;
    if (pod.status?.conditions?.some(({ type }) => type === 'DisruptionTarget') !== true) return;
    const diagnosis = blame(pod, {
      reason: 'capacity-loss',
      cause: `pod ${pod.metadata.name} was evicted, and has no controller that replaces it`,
      remedy: 'run the pod in a Deployment or StatefulSet',
      details: { replicas: 1, available: 0, field: 'kind' },
    });
    this.#found.set(pod.metadata.uid, { ...diagnosis, severity: 'warning' });
  }

  sample(nowMillis: number): void {
    const { state } = this.#evidence;
    for (const workload of [...state.list(deployments), ...state.list(statefulSets)]) {
      const { uid } = workload.metadata;
      const { replicas = 1 } = workload.spec;
      const ready = workload.status?.readyReplicas ?? 0;
      const marks = this.#marks.get(uid);
      if (ready >= replicas)
        this.#marks.set(uid, {
          replicas,
          fullMillis: nowMillis,
          halfMillis: nowMillis,
          unblockedMillis: nowMillis,
        });
      // A start, a scale-up and the recovery from a full outage are not losses.
      else if (ready === 0 || marks?.replicas !== replicas) this.#marks.delete(uid);
      else this.#check(workload, marks, nowMillis);
    }
  }

  causes(): readonly Cause[] {
    return [...this.#found.values()];
  }

  #check(workload: ApiObject, marks: Marks, nowMillis: number): void {
    const { state, faults } = this.#evidence;
    const { replicas } = marks;
    const own = state.list(pods).filter((pod) => workloadOf(pod, state) === workload);
    const available = own.filter((pod) => isServing(pod, state)).length;
    const obstacle = this.#obstacleOf(own);
    // Kubernetes waits for five minutes before it replaces the pods of a lost node.
    const hasLostNode = own.some(
      ({ spec }) => faults.since(spec.nodeName ?? '', marks.fullMillis) !== undefined,
    );
    if (2 * available >= replicas || hasLostNode) marks.halfMillis = nowMillis;
    if (obstacle === undefined) marks.unblockedMillis = nowMillis;
    const isBlocked = nowMillis - marks.unblockedMillis > blockedMillisMin;
    const sinceMillis = isBlocked ? marks.fullMillis : marks.halfMillis;
    if (nowMillis - sinceMillis <= lastingMillis || this.#found.has(workload.metadata.uid)) return;
    const remedy =
      obstacle === undefined
        ? 'stop fewer pods at once, with a lower maxUnavailable in the strategy and in a PodDisruptionBudget'
        : obstacle.remedy;
    const diagnosis = blame(workload, {
      reason: 'capacity-loss',
      cause: `${workload.metadata.name} lacked replicas for over a minute, with ${available} of ${replicas} serving: ${obstacle?.cause ?? 'its pods stopped faster than new ones became ready'}`,
      ...(remedy !== undefined && { remedy }),
      details: {
        ...(obstacle && {
          field: entryOf(obstacle.reason).field,
          ...obstacle.details,
          trigger: obstacle.reason,
        }),
        replicas,
        available,
      },
    });
    this.#found.set(workload.metadata.uid, { ...diagnosis, severity: 'warning' });
  }

  #obstacleOf(own: readonly Pod[]): Diagnosis | undefined {
    const { state } = this.#evidence;
    const controllers = new Set(own.flatMap((pod) => state.byUid(controllerOf(pod)?.uid ?? '') ?? []));
    return [
      ...own.flatMap((pod) => podObstacle(pod, this.#evidence) ?? []),
      ...[...controllers].flatMap((controller) => creationObstacle(controller, state) ?? []),
    ].find(({ reason }) => !inherentObstacles.has(reason));
  }
}
