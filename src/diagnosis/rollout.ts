import type { DaemonSet, Deployment, StatefulSet } from '../api/types/apps.ts';

/** The rollout progress of a workload. */
export interface Rollout {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** The desired number of pods. `drydock status --json` exposes these field names. */
  readonly wanted: number;
  /** The number of pods with the newest template. */
  readonly updated: number;
  /** The number of available pods, with any template. */
  readonly ready: number;
  readonly state: 'done' | 'moving' | 'stuck' | 'paused';
  /** Why it is stuck. */
  readonly cause?: string;
}

/** Computes a Deployment's progress by the rules of `kubectl rollout status`. */
export function deploymentRollout({ metadata, spec, status = {} }: Deployment): Rollout {
  const wanted = spec.replicas ?? 1;
  const { updatedReplicas: updated = 0, availableReplicas: ready = 0, replicas = 0 } = status;
  const isSeen = (status.observedGeneration ?? 0) >= (metadata.generation ?? 0);
  const isDone = isSeen && updated >= wanted && replicas <= updated && ready >= updated;
  const { conditions = [] } = status;
  const obstacle =
    conditions.find((each) => each.type === 'ReplicaFailure' && each.status === 'True') ??
    conditions.find(({ reason }) => reason === 'ProgressDeadlineExceeded');
  const state = isDone
    ? 'done'
    : spec.paused === true
      ? 'paused'
      : obstacle === undefined
        ? 'moving'
        : 'stuck';
  const cause = obstacle?.message ?? obstacle?.reason ?? '';
  return {
    ...nameOf('Deployment', metadata),
    wanted,
    updated,
    ready,
    state,
    ...(state === 'stuck' && { cause }),
  };
}

export function statefulSetRollout({ metadata, spec, status }: StatefulSet): Rollout {
  const wanted = spec.replicas ?? 1;
  const ready = status?.readyReplicas ?? 0;
  const isOneRevision = status?.currentRevision === status?.updateRevision;
  const updated = isOneRevision ? (status?.replicas ?? 0) : (status?.updatedReplicas ?? 0);
  const isSeen = (status?.observedGeneration ?? 0) >= (metadata.generation ?? 0);
  const isDone =
    isSeen && ready >= wanted && updated >= wanted - (spec.updateStrategy?.rollingUpdate?.partition ?? 0);
  return {
    ...nameOf('StatefulSet', metadata),
    wanted,
    updated,
    ready,
    state: isDone ? 'done' : 'moving',
  };
}

export function daemonSetRollout({ metadata, status }: DaemonSet): Rollout {
  const wanted = status?.desiredNumberScheduled ?? 0;
  const updated = status?.updatedNumberScheduled ?? 0;
  const ready = status?.numberAvailable ?? 0;
  const isSeen = (status?.observedGeneration ?? 0) >= (metadata.generation ?? 0);
  const isDone = isSeen && updated >= wanted && ready >= wanted;
  return {
    ...nameOf('DaemonSet', metadata),
    wanted,
    updated,
    ready,
    state: isDone ? 'done' : 'moving',
  };
}

function nameOf(
  kind: string,
  { namespace = '', name }: Deployment['metadata'],
): Pick<Rollout, 'kind' | 'namespace' | 'name'> {
  return { kind, namespace, name };
}
