/** Describes what an operation damaged, whether or not a request failed. */

import { equalJson } from '../../../src/api/formats/json.ts';
import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { isPodTerminating } from '../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { podDisruptionBudgets } from '../../../src/client/resources.ts';
import { objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
import { namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import { culpritOf, type DamageReason, type Diagnosis } from '../../cluster/service-report.ts';
import type { Violation } from '../../cluster/observations.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';

export type Damage = Diagnosis & { readonly reason: DamageReason };

/** Adds the violation for a damage, unless `violations` has one of its reason for the same culprit. */
export function reportDamage(violations: Violation[], damage: Damage, atMillis: number): void {
  const { reason, cause, objects, culprit } = damage;
  if (
    violations.some(({ checker, diagnosis }) => checker === reason && equalJson(diagnosis?.culprit, culprit))
  )
    return;
  violations.push({ checker: reason, atMillis, message: cause, objects, diagnosis: damage });
}

/** `obstacle` is why the pod is still on its node. */
export function blockedDrain(pod: Pod, obstacle: string, state: ClusterState): Damage {
  const { name, namespace, labels, uid } = pod.metadata;
  const isEvicted = isPodTerminating((state.byUid(uid) as Pod | undefined) ?? pod);
  const budgets = state
    .list(podDisruptionBudgets)
    .filter(
      ({ metadata, spec: { selector } }) =>
        !isEvicted &&
        metadata.namespace === namespace &&
        selector !== undefined &&
        matchesLabelSelector(selector, labels),
    );
  const workload = workloadOf(pod, state);
  const remedy =
    budgets.length > 1
      ? 'cover each pod with only one PodDisruptionBudget'
      : 'let the PodDisruptionBudget allow an eviction, with maxUnavailable: 1';
  return {
    reason: 'blocked-drain',
    cause: `cannot evict ${name}: ${obstacle}`,
    ...(budgets.length > 0 && { remedy }),
    objects: [...budgets, workload].map(objectLabel),
    culprit: culpritOf(budgets.at(-1) ?? workload),
    details: { budgets: budgets.length },
  };
}

/** `isWritten` is whether the applied manifest has the field `replicas`. */
export function replicaDrop(
  workload: ApiObject,
  details: { readonly before: number; readonly after: number; readonly isWritten: boolean },
): Damage {
  const { before, after, isWritten } = details;
  const why = isWritten
    ? 'its replicas field overrides the autoscaler'
    : 'a removed replicas field defaults to 1';
  return {
    reason: 'replica-drop',
    cause: `applying the manifest scaled ${workload.metadata.name} from ${before} replicas to ${after}, because ${why}`,
    remedy: isWritten
      ? 'remove spec.replicas from the manifest'
      : 'transfer spec.replicas to another field manager before removing it',
    objects: [objectLabel(workload)],
    culprit: culpritOf(workload),
    details,
  };
}

export function rejectedDeployment(manifest: Manifest, error: string): Damage {
  return { reason: 'apply-rejected', cause: error, ...subjectOf(manifest) };
}

/** Names an object that may not exist in the cluster. */
export function subjectOf(manifest: Manifest): Pick<Diagnosis, 'objects' | 'culprit'> {
  const metadata = { ...manifest.object.metadata, namespace: namespaceOf(manifest) };
  const object = { ...manifest.object, metadata } as ApiObject;
  return { objects: [objectLabel(object)], culprit: culpritOf(object) };
}

export function restartCascade(pod: Pod, container: string, service: ApiObject, state: ClusterState): Damage {
  const workload = workloadOf(pod, state);
  return {
    reason: 'restart-cascade',
    cause: `container ${container} of ${workload.metadata.name} was restarted while ${service.metadata.name} was down`,
    remedy: 'give the liveness probe a URL that does not check dependencies',
    objects: [workload, service].map(objectLabel),
    culprit: culpritOf(workload),
    details: { container, dependency: service.metadata.name },
  };
}
