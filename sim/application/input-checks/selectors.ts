/** Finds the Services and budgets that select no pod of the input. */

import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import type { LabelSelector } from '../../../src/api/types/meta.ts';
import { isService } from '../../checks/availability/service-workload.ts';
import { subjectOf } from '../../checks/operations/damage.ts';
import { isPodIdentity } from '../../cluster/containers/pod-ports.ts';
import { labelsText } from '../../cluster/input/scenario-scope.ts';
import { mayRunPods } from '../../manifests/add-ons.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { namespaceOf, titleOf, type Manifest } from '../../manifests/manifest.ts';
import type { Workload } from '../../manifests/workloads.ts';
import type { Cause } from '../../cluster/service-report.ts';
import { areVariants, isMisspelling } from '../guesses/similar-names.ts';
import { assumedObjects } from './missing-objects.ts';

export function* emptySelectors(
  manifests: readonly Manifest[],
  workloads: readonly Workload[],
  foreign: readonly Manifest['object'][],
  isComplete: boolean,
): Iterable<Cause> {
  const budgets = manifests.filter(({ object }) => object.kind === 'PodDisruptionBudget');
  const custom = [
    ...foreign,
    ...manifests.flatMap(({ resource, object }) => (resource.isCustom === true ? object : [])),
  ];
  for (const manifest of [...budgets, ...manifests.filter(({ object }) => isService(object))]) {
    const { object } = manifest;
    const { matchLabels = {} } = selectorOf(manifest) ?? {};
    if (isService(object) && (Object.keys(matchLabels).length === 0 || object.spec.type === 'ExternalName'))
      continue;
    if (
      workloads.some((one) => selectsWorkload(manifest, one)) ||
      custom.some((one) => mayRunPods(one, matchLabels))
    )
      continue;
    const intended = intendedWorkload(manifest, workloads);
    const common = {
      ...subjectOf(manifest),
      basis: 'static',
      cause: `the selector of ${titleOf(object)} matches no pod${intended === undefined ? ' of the input' : `; those of ${titleOf(intended.manifest.object)} have the labels ${labelsText(intended.labels)}`}`,
      remedy: 'select the labels of the intended pods',
    } as const;
    if (!isService(object)) {
      const isExposed = intended !== undefined && !budgets.some((one) => selectsWorkload(one, intended));
      yield { ...common, reason: 'unused-budget', severity: isExposed || isComplete ? 'error' : 'warning' };
    } else if (intended !== undefined || isComplete) {
      // A run measures the effect if the Service has clients.
      yield { ...common, reason: 'no-pods', severity: isComplete ? 'error' : 'warning' };
    } else if (namespaceOf(manifest) !== 'kube-system')
      yield assumedObjects(manifest, `pods with the labels ${labelsText(matchLabels)}`);
  }
}

function selectorOf({ object }: Manifest): LabelSelector | undefined {
  const selector = fieldAt(object, 'spec', 'selector');
  return isService(object)
    ? { matchLabels: object.spec?.selector ?? {} }
    : (selector as LabelSelector | undefined);
}

/** `manifest` is a Service or a budget. */
export function selectsWorkload(manifest: Manifest, workload: Workload): boolean {
  const selector = workload.namespace === namespaceOf(manifest) ? selectorOf(manifest) : undefined;
  if (selector === undefined) return false;
  const matchLabels = withoutPodIdentity(selector.matchLabels ?? {}, workload);
  return matchesLabelSelector({ ...selector, matchLabels }, workload.labels);
}

/** Returns the workload that a Service or budget without pods is evidently meant for, by its name or its labels. */
export function intendedWorkload(manifest: Manifest, workloads: readonly Workload[]): Workload | undefined {
  const name = (manifest.object.metadata.name ?? '').replace(/-(?:pdb|budget)$/, '');
  const wanted = Object.entries(selectorOf(manifest)?.matchLabels ?? {});
  const hasNearLabels = ({ labels }: Workload): boolean =>
    wanted.some(([, value]) =>
      Object.values(labels).some((one) => one === value || isMisspelling(one, value)),
    ) && wanted.every(([key, value]) => areVariants(labels[key] ?? value, value));
  const neighbours = workloads.filter(
    ({ namespace, kind }) => namespace === namespaceOf(manifest) && !kind.endsWith('Job'),
  );
  return (
    neighbours.find((one) => areVariants(name, one.manifest.object.metadata.name ?? '')) ??
    neighbours.find(hasNearLabels)
  );
}

/** Removes the labels that the StatefulSet controller adds to each pod. */
export function withoutPodIdentity(selector: Workload['labels'], { kind }: Workload): Workload['labels'] {
  if (kind !== 'StatefulSet') return selector;
  return Object.fromEntries(Object.entries(selector).filter(([key]) => !isPodIdentity(key)));
}
