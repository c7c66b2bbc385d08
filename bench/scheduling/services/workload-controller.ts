/**
 * Presents the replicas of a replay or a plan as API objects to the decisions of the real Deployment, ReplicaSet and
 * StatefulSet controllers. It has no rule of its own about which pods to create or delete.
 */

import { equalJson } from '../../../src/api/formats/json.ts';
import { formatMicroTime, formatTime } from '../../../src/api/formats/time.ts';
import type { Deployment, DeploymentStatus, ReplicaSet, StatefulSet } from '../../../src/api/types/apps.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { isComplete } from '../../../src/controllers/workloads/deployment-status.ts';
import { scale } from '../../../src/controllers/workloads/replicaset-decision.ts';
import {
  isScalingOnly,
  newestReplicas,
  proportionalSizes,
  replicasOf,
  rollingStep,
  sizeAnnotations,
  stopOldSets,
  type Resize,
} from '../../../src/controllers/workloads/rollout.ts';
import { keepsOldTemplate, nextSteps } from '../../../src/controllers/workloads/statefulset-decision.ts';
import { revisionLabel } from '../../../src/controllers/workloads/template-hash.ts';

export type Workload = Deployment | StatefulSet;

export interface NewReplica {
  /** The number of the template. The first replicas have 0. */
  readonly revision: number;
  /** Only the pods of a StatefulSet have one. It counts from 0, whatever `ordinals.start` is. */
  readonly ordinal: number | undefined;
}

export interface ReplicaState extends NewReplica {
  /** Breaks ties in the order of deletion. */
  readonly uid: string;
  readonly annotations: Pod['metadata']['annotations'];
  /** Undefined while it is pending. */
  readonly node: string | undefined;
  readonly createdAtMillis: number;
  /** Infinity while it is pending. */
  readonly readyAtMillis: number;
}

/** What a workload should become, at one time. */
export interface Goal {
  readonly replicas: number;
  readonly revision: number;
  readonly nowMillis: number;
}

export interface Step<R> {
  readonly create: readonly NewReplica[];
  readonly remove: readonly R[];
}

export interface WorkloadController {
  /** Apply the step and call it again, until it returns none. */
  nextStep<R extends ReplicaState>(replicas: readonly R[], goal: Goal): Step<R> | undefined;
  isRolledOut(status: DeploymentStatus, goal: Goal): boolean;
}

/** The workload begins with `replicas` pods of revision 0. */
export function createWorkloadController(workload: Workload, replicas: number): WorkloadController {
  return workload.kind === 'StatefulSet'
    ? new StatefulSetController(workload as StatefulSet)
    : new DeploymentController(workload, replicas);
}

export function minReadyMillisOf({ spec }: Workload): number {
  return 1000 * (spec.minReadySeconds ?? 0);
}

/** Returns the counts that the workload's status would have. */
export function statusOf(
  workload: Workload,
  replicas: readonly ReplicaState[],
  goal: Goal,
): DeploymentStatus {
  const readyFor = (millis: number): number =>
    replicas.filter(({ readyAtMillis }) => readyAtMillis + millis <= goal.nowMillis).length;
  return {
    replicas: replicas.length,
    updatedReplicas: replicas.filter(({ revision }) => revision === goal.revision).length,
    readyReplicas: readyFor(0),
    availableReplicas: readyFor(minReadyMillisOf(workload)),
  };
}

class DeploymentController implements WorkloadController {
  #deployment: Deployment;
  /** By revision, without the old ones that have been scaled to zero. */
  readonly #sets = new Map<number, ReplicaSet>();

  constructor({ spec }: Deployment, replicas: number) {
    this.#deployment = { metadata: {}, spec: { ...spec, replicas } } as Deployment;
    this.#setSize(0, replicas);
  }

  nextStep<R extends ReplicaState>(replicas: readonly R[], goal: Goal): Step<R> | undefined {
    const { spec } = this.#deployment;
    const only = this.#sets.size === 1 ? this.#sets.get(goal.revision) : undefined;
    // Outside of a rollout, the readiness of pods decides nothing.
    if (only && [spec.replicas, replicasOf(only), replicas.length].every((count) => count === goal.replicas))
      return undefined;
    if (spec.replicas !== goal.replicas)
      this.#deployment = { ...this.#deployment, spec: { ...spec, replicas: goal.replicas } };
    const byRevision = Map.groupBy(replicas, ({ revision }) => revision);
    do {
      for (const [revision, set] of this.#sets) {
        const own = byRevision.get(revision) ?? [];
        if (own.length !== replicasOf(set)) return scaleSet(set, revision, replicas, goal.nowMillis);
        if (own.length === 0 && revision < goal.revision) this.#sets.delete(revision);
        else
          this.#sets.set(revision, {
            ...set,
            status: { replicas: own.length, ...statusOf(this.#deployment, own, goal) },
          });
      }
    } while (this.#syncDeployment(goal.revision));
    return undefined;
  }

  isRolledOut(status: DeploymentStatus): boolean {
    return isComplete(this.#deployment, status);
  }

  /** Reports whether it has changed a ReplicaSet. All of them have their pods, and deleted pods are gone. */
  #syncDeployment(revision: number): boolean {
    const deployment = this.#deployment;
    const newest = this.#sets.get(revision);
    const old = [...this.#sets.values()].filter((set) => set !== newest);
    if (isScalingOnly(deployment, newest, old))
      return this.#resize(proportionalSizes(deployment, newest, old));
    if (deployment.spec.strategy?.type === 'Recreate' && this.#resize(stopOldSets(old))) return true;
    if (newest !== undefined) return this.#resize(rollingStep(deployment, newest, old));
    this.#setSize(revision, newestReplicas(deployment, undefined, old));
    return true;
  }

  #resize(sizes: readonly Resize[]): boolean {
    const annotations = sizeAnnotations(this.#deployment);
    const changes = sizes.filter(
      ({ set, replicas }) =>
        replicas !== replicasOf(set) || !equalJson(set.metadata.annotations, annotations),
    );
    for (const { set, replicas } of changes) this.#setSize(Number(set.metadata.name), replicas);
    return changes.length > 0;
  }

  #setSize(revision: number, replicas: number): void {
    const { minReadySeconds } = this.#deployment.spec;
    // The controller orders ReplicaSets by their creation.
    const creationTimestamp = formatTime(1000 * revision);
    const metadata = {
      name: `${revision}`,
      creationTimestamp,
      annotations: sizeAnnotations(this.#deployment),
    };
    this.#sets.set(revision, { metadata, spec: { replicas, minReadySeconds } } as ReplicaSet);
  }
}

function scaleSet<R extends ReplicaState>(
  set: ReplicaSet,
  revision: number,
  replicas: readonly R[],
  nowMillis: number,
): Step<R> {
  const own = replicas.filter((replica) => replica.revision === revision);
  const byPod = new Map(own.map((replica) => [podOf(replica, nowMillis), replica]));
  const findRelatedNodes = () =>
    replicas.filter((other) => other.revision !== revision).map(({ node }) => node);
  const { createCount, deletions } = scale(set, [...byPod.keys()], nowMillis, { findRelatedNodes });
  return {
    create: Array.from({ length: createCount }, () => ({ revision, ordinal: undefined })),
    remove: deletions.map((pod) => byPod.get(pod)!),
  };
}

class StatefulSetController implements WorkloadController {
  readonly #spec: StatefulSet['spec'];

  constructor({ spec }: StatefulSet) {
    this.#spec = { ...spec, ordinals: { start: 0 } };
  }

  nextStep<R extends ReplicaState>(replicas: readonly R[], goal: Goal): Step<R> | undefined {
    const set = this.#setFor(goal);
    const byPod = new Map(replicas.map((replica) => [podOf(replica, goal.nowMillis), replica]));
    const { create, remove } = nextSteps(set, [...byPod.keys()], `${goal.revision}`, goal.nowMillis);
    if (create.length + remove.length === 0) return undefined;
    return {
      create: create.map((ordinal) => ({
        revision: keepsOldTemplate(set, ordinal) ? 0 : goal.revision,
        ordinal,
      })),
      remove: remove.map((pod) => byPod.get(pod)!),
    };
  }

  /** As for `kubectl rollout status`, the pods below a partition need no update. */
  isRolledOut({ replicas, updatedReplicas = 0, availableReplicas }: DeploymentStatus, goal: Goal): boolean {
    const partition = this.#spec.updateStrategy?.rollingUpdate?.partition ?? 0;
    return (
      replicas === goal.replicas && availableReplicas === replicas && updatedReplicas >= replicas - partition
    );
  }

  #setFor({ replicas }: Goal): StatefulSet {
    return { metadata: { name: 'set' }, spec: { ...this.#spec, replicas } } as StatefulSet;
  }
}

function podOf(replica: ReplicaState, nowMillis: number): Pod {
  const { uid, annotations, revision, ordinal, node, createdAtMillis, readyAtMillis } = replica;
  // The controllers treat a missing time as the present, which saves formatting and parsing it.
  const timeOf = (millis: number): string => (millis < nowMillis ? formatMicroTime(millis) : '');
  const ready = readyAtMillis <= nowMillis && {
    conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: timeOf(readyAtMillis) }],
  };
  return {
    metadata: {
      name: `set-${ordinal}`,
      uid,
      annotations,
      labels: { [revisionLabel]: `${revision}` },
      creationTimestamp: timeOf(createdAtMillis),
    },
    spec: { nodeName: node },
    status: { phase: node === undefined ? 'Pending' : 'Running', ...ready },
  } as unknown as Pod;
}
