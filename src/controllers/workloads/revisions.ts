import type { Deployment, ReplicaSet } from '../../api/types/apps.ts';
import { desiredReplicasAnnotation, maxReplicasAnnotation } from './rollout.ts';

/** Revision numbers, by which `kubectl rollout history` and `undo` identify a Deployment's templates. */
export const revisionAnnotation = 'deployment.kubernetes.io/revision';
const historyAnnotation = 'deployment.kubernetes.io/revision-history';

const notInherited = new Set([
  'kubectl.kubernetes.io/last-applied-configuration',
  'deprecated.deployment.rollback.to',
  revisionAnnotation,
  historyAnnotation,
  desiredReplicasAnnotation,
  maxReplicasAnnotation,
]);

/** Revisions are signed 64-bit integers, as in Kubernetes. */
const revisionMax = 2n ** 63n - 1n;

/** Returns the ReplicaSet's revision, or 0 if the annotation is absent or invalid. */
export function revisionOf({ metadata }: ReplicaSet): bigint {
  const text = metadata.annotations?.[revisionAnnotation] ?? '';
  const revision = /^\+?\d{1,19}$/.test(text) ? BigInt(text) : 0n;
  return revision > revisionMax ? 0n : revision;
}

/** Returns the revision that follows those of `sets`. It saturates at the maximum instead of overflowing. */
export function nextRevision(sets: readonly ReplicaSet[]): bigint {
  const highest = sets.map(revisionOf).reduce((a, b) => (a > b ? a : b), 0n);
  return highest < revisionMax ? highest + 1n : revisionMax;
}

/** Returns the revision history annotation, with the ReplicaSet's current revision appended. */
export function historyWith({
  metadata: { annotations = {} },
}: ReplicaSet): Readonly<Record<string, string>> {
  const past = [annotations[historyAnnotation], annotations[revisionAnnotation]].filter(
    (each) => each !== undefined,
  );
  return past.length === 0 ? {} : { [historyAnnotation]: past.join(',') };
}

/**
 * Returns the Deployment's annotations that its newest ReplicaSet inherits, such as
 * `kubernetes.io/change-cause`.
 */
export function inheritedAnnotations({ metadata }: Deployment): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(metadata.annotations ?? {}).filter(([name]) => !notInherited.has(name)),
  );
}
