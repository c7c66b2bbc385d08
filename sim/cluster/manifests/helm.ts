/** The order in which Helm installs objects, and its hooks (https://helm.sh/docs/topics/charts_hooks/). */

import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { compareStrings } from '../../../src/base/order.ts';
import type { Hook, Manifest } from './manifest.ts';

export type HelmCommand = 'install' | 'upgrade';

/** Helm's order, preceded by the cluster-wide kinds that admission looks up. Other kinds follow these. */
const installOrder = [
  'PriorityClass RuntimeClass Namespace NetworkPolicy ResourceQuota LimitRange PodDisruptionBudget',
  'ServiceAccount Secret ConfigMap StorageClass PersistentVolume PersistentVolumeClaim',
  'CustomResourceDefinition ClusterRole ClusterRoleBinding Role RoleBinding Node Service DaemonSet Pod',
  'ReplicationController ReplicaSet Deployment HorizontalPodAutoscaler StatefulSet Job CronJob IngressClass',
  'Ingress APIService',
].flatMap((line) => line.split(' '));

const phaseRanks = { pre: 0, none: 1, post: 2 } as const;

/** Sorts the objects of one file or directory. Objects of the same kind keep their order. */
export function inInstallOrder(manifests: readonly Manifest[]): readonly Manifest[] {
  return manifests.toSorted(
    (a, b) =>
      phaseRanks[a.hook?.phase ?? 'none'] - phaseRanks[b.hook?.phase ?? 'none'] ||
      (a.hook?.weight ?? 0) - (b.hook?.weight ?? 0) ||
      rankOf(a) - rankOf(b) ||
      (a.hook === undefined ? 0 : compareStrings(a.object.metadata.name ?? '', b.object.metadata.name ?? '')),
  );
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
export function hooksOf(object: NewObject<ApiObject>, command: HelmCommand): readonly Hook[] {
  const [weightText = '0'] = annotationItems(object, 'helm.sh/hook-weight');
  const weight = /^[+-]?\d+$/.test(weightText) ? Number(weightText) : 0;
  const isTemporary = annotationItems(object, 'helm.sh/hook-delete-policy').includes('hook-succeeded');
  return (['pre', 'post'] as const)
    .filter((phase) => hookEventsOf(object).includes(`${phase}-${command}`))
    .map((phase) => ({ phase, weight, isTemporary }));
}

function annotationItems({ metadata }: NewObject<ApiObject>, name: string): readonly string[] {
  return String(metadata.annotations?.[name] ?? '')
    .split(',')
    .map((item) => item.trim().toLowerCase())
    .filter((item) => item !== '');
}
