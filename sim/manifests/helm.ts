/** The order in which Helm installs objects, and its hooks (https://helm.sh/docs/topics/charts_hooks/). */

import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { compareStrings } from '../../src/base/order.ts';
import type { Hook, Manifest } from './manifest.ts';

export type HelmCommand = Hook['command'];

export const helmTimeoutMillis = 300_000;

/** Helm's order, preceded by the cluster-wide kinds that admission looks up. Other kinds follow these. */
const installOrder = [
  'PriorityClass RuntimeClass Namespace NetworkPolicy ResourceQuota LimitRange PodDisruptionBudget',
  'ServiceAccount Secret ConfigMap StorageClass PersistentVolume PersistentVolumeClaim',
  'CustomResourceDefinition ClusterRole ClusterRoleBinding Role RoleBinding Node Service DaemonSet Pod',
  'ReplicationController ReplicaSet Deployment HorizontalPodAutoscaler StatefulSet Job CronJob IngressClass',
  'Ingress APIService',
].flatMap((line) => line.split(' '));

const phaseRanks = { pre: 0, none: 1, sync: 1, post: 2, skipped: 3 } as const;
const knownEvent = /^(?:(?:pre|post)-(?:install|upgrade|delete|rollback)|test|test-success)$/;

/** Sorts the objects of one release. Objects of the same kind keep their order. */
export function inInstallOrder(manifests: readonly Manifest[]): readonly Manifest[] {
  return manifests.toSorted(
    (a, b) =>
      phaseRanks[a.hook?.phase ?? 'none'] - phaseRanks[b.hook?.phase ?? 'none'] ||
      (a.hook?.weight ?? a.wave ?? 0) - (b.hook?.weight ?? b.wave ?? 0) ||
      // Argo CD applies a whole wave before it waits for the hooks in it.
      Number(isAwaitedByArgo(a)) - Number(isAwaitedByArgo(b)) ||
      (a.hook === undefined || a.hook.isArgo === true
        ? 0
        : compareStrings(a.object.metadata.name ?? '', b.object.metadata.name ?? '')) ||
      rankOf(a) - rankOf(b),
  );
}

function isAwaitedByArgo({ hook, object }: Manifest): boolean {
  return hook?.isArgo === true && ['Job', 'Pod'].includes(object.kind);
}

function rankOf({ resource }: Manifest): number {
  const rank = resource.isCustom === true ? -1 : installOrder.indexOf(resource.kind);
  return rank < 0 ? installOrder.length : rank;
}

/** Returns the events of an object's hook annotation. The list is empty if the object is not a hook. */
export function hookEventsOf(object: NewObject<ApiObject>): readonly string[] {
  return annotationItems(object, 'helm.sh/hook');
}

/** Returns one hook for each phase of `command` in which the object is created. */
export function hooksOf(
  object: NewObject<ApiObject>,
  command: HelmCommand,
  timeoutMillis?: number,
): readonly Hook[] {
  const events = hookEventsOf(object);
  // Helm drops an object that has an unknown event.
  if (!events.every((event) => knownEvent.test(event))) return [];
  const [weightText = '0'] = annotationItems(object, 'helm.sh/hook-weight');
  const weight = /^[+-]?\d+$/.test(weightText) ? Number(weightText) : 0;
  const policies = annotationItems(object, 'helm.sh/hook-delete-policy');
  const deletePolicies = policies.length > 0 ? policies : ['before-hook-creation'];
  const phases: Hook['phase'][] = (['pre', 'post'] as const).filter((phase) =>
    events.includes(`${phase}-${command}`),
  );
  // A test plans for the hooks of both commands, and no placeholder may stand in for one.
  if (
    timeoutMillis !== undefined &&
    phases.length === 0 &&
    events.some((event) => /install|upgrade/.test(event))
  )
    phases.push('skipped');
  return phases.map((phase) => ({ phase, command, weight, deletePolicies, timeoutMillis }));
}

export function annotationItems({ metadata }: NewObject<ApiObject>, name: string): readonly string[] {
  return String(metadata.annotations?.[name] ?? '')
    .split(',')
    .map((item) => item.trim().toLowerCase())
    .filter((item) => item !== '');
}
