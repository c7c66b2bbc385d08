/** Removes the fields that depend on another system: readiness gates, placement, labels set at run time, and addresses. */

import { listOf, mapOf, textOf } from '../../src/api/formats/json.ts';
import { services } from '../../src/api/kinds/services.ts';
import { matchesLabelSelector } from '../../src/api/meta/selector.ts';
import type { PodSpec } from '../../src/api/types/pod.ts';
import { fieldAt, withoutFields } from './fields.ts';
import { namespaceOf, type Manifest } from './manifest.ts';
import type { Notices } from './notices.ts';
import { roleAllows, stringsIn } from './placeholders.ts';
import { labelsOf, podTemplateOf, podTemplatePathOf } from './pod-templates.ts';

interface Removal {
  readonly paths: readonly (readonly string[])[];
  readonly notice: string;
}

/** Labels that the simulated cluster's own controllers add to pods. */
const controllerLabels =
  /^((statefulset|apps|batch)\.kubernetes\.io\/|(job-name|pod-template-hash|controller-revision-hash)$)/;

/** `all` are the objects that exist together with these. `nodeNames` are those of the cluster's dump. */
export function withoutOutsideFields(
  manifests: readonly Manifest[],
  all: readonly Manifest[],
  notices: Notices,
  nodeNames: ReadonlySet<string>,
): readonly Manifest[] {
  // Without a role binding no pod may set labels, so a large dump need not compare each Service with each workload.
  const labellers = all.some(({ object }) => 'roleRef' in object) ? all : [];
  return manifests.map((manifest) => {
    if (manifest.object.kind === 'PersistentVolume' && nodeNames.size === 0)
      return unpinned(manifest, notices);
    const removals =
      manifest.resource === services
        ? [...addressesOf(manifest), ...runTimeLabelsOf(manifest, labellers)]
        : [...readinessGatesOf(manifest), ...placementOf(manifest, all, nodeNames)];
    return applyRemovals(manifest, removals, notices);
  });
}

/** A local volume must have a node affinity, so one that names only unknown nodes is widened to all. */
function unpinned(manifest: Manifest, notices: Notices): Manifest {
  const { object, original = object } = manifest;
  const spec = mapOf(fieldAt(object, 'spec'));
  const has = (word: RegExp): boolean => stringsIn(spec['nodeAffinity']).some((one) => word.test(one));
  if (!has(/\/(?:hostname|node|nodename)$/) || has(/^agent-\d+$/)) return manifest;
  notices.addFor(
    manifest,
    'is usable on every node, because the simulated cluster lacks its own',
    'stand-in',
  );
  const nodeSelectorTerms = [{ matchExpressions: [{ key: 'kubernetes.io/os', operator: 'Exists' }] }];
  const widened = { ...object, spec: { ...spec, nodeAffinity: { required: { nodeSelectorTerms } } } };
  return { ...manifest, original, object: widened };
}

function applyRemovals(manifest: Manifest, removals: readonly Removal[], notices: Notices): Manifest {
  if (removals.length === 0) return manifest;
  for (const { notice } of removals) notices.addFor(manifest, notice, 'stand-in');
  const { object, original = object } = manifest;
  return {
    ...manifest,
    original,
    object: withoutFields(
      object,
      removals.flatMap(({ paths }) => paths),
    ),
  };
}

function readinessGatesOf(manifest: Manifest): readonly Removal[] {
  const gates = listOf(fieldAt(podTemplateOf(manifest), 'spec', 'readinessGates'));
  if (gates.length === 0) return [];
  const names = gates.map((gate) => textOf(mapOf(gate)['conditionType'])).join(', ');
  return [
    {
      paths: [[...podTemplatePathOf(manifest)!, 'spec', 'readinessGates']],
      notice: `has readiness gates that count as passed, because another system sets them: ${names}`,
    },
  ];
}

/** Finds the rules that name a scheduler, a node or pods which only the real cluster has. */
export function placementOf(
  manifest: Manifest,
  all: readonly Manifest[],
  nodeNames?: ReadonlySet<string>,
): readonly (Removal & { readonly missing: string })[] {
  const spec = podTemplateOf(manifest)?.['spec'] as PodSpec | undefined;
  const { schedulerName, nodeName, nodeSelector, affinity } = spec ?? {};
  const [required, hostname] = [
    'requiredDuringSchedulingIgnoredDuringExecution',
    'kubernetes.io/hostname',
  ] as const;
  const isUnknown = (node = ''): boolean =>
    node !== '' && !/^agent-\d+$/.test(node) && nodeNames?.has(node) !== true;
  const namesNodes = affinity?.nodeAffinity?.[required]?.nodeSelectorTerms
    .flatMap(({ matchExpressions = [] }) => matchExpressions)
    .some(
      ({ key, operator, values = [] }) => key === hostname && operator === 'In' && values.every(isUnknown),
    );
  const lacksPods = affinity?.podAffinity?.[required]?.some(
    ({ labelSelector = {} }) =>
      !all.some((one) => matchesLabelSelector(labelSelector, labelsOf(podTemplateOf(one) ?? {}))),
  );
  const rules = [
    [(schedulerName || 'default-scheduler') !== 'default-scheduler', 'scheduler', ['schedulerName']],
    [isUnknown(nodeName), 'node', ['nodeName']],
    [isUnknown(nodeSelector?.[hostname]), 'node', ['nodeSelector', hostname]],
    [namesNodes, 'nodes', ['affinity', 'nodeAffinity', required]],
    [lacksPods, 'pods', ['affinity', 'podAffinity', required]],
  ] as const;
  return rules
    .filter(([applies]) => applies)
    .map(([, what, path]) => ({
      paths: [[...podTemplatePathOf(manifest)!, 'spec', ...path]],
      missing: `the ${what} in its ${path[0]}`,
      notice: `is placed regardless of the ${what} in its ${path[0]}, which the simulated cluster does not have`,
    }));
}

function addressesOf({ object }: Manifest): readonly Removal[] {
  const { clusterIP, clusterIPs, ipFamilies, ipFamilyPolicy } = mapOf(fieldAt(object, 'spec'));
  const hasAddress = !['', 'None'].includes(textOf(clusterIP ?? listOf(clusterIPs)[0]));
  if (!hasAddress && !listOf(ipFamilies).includes('IPv6') && ipFamilyPolicy !== 'RequireDualStack') return [];
  const fields = ['ipFamilies', 'ipFamilyPolicy', ...(hasAddress ? ['clusterIP', 'clusterIPs'] : [])];
  return [
    {
      paths: fields.map((field) => ['spec', field]),
      notice: 'gets IPv4 addresses of the simulated cluster instead of its own',
    },
  ];
}

/**
 * Finds the labels with which an application marks its leader. A selector that matches no pod is otherwise a
 * mistake, so the rest of it must match a workload whose service account may change pods.
 */
function runTimeLabelsOf(service: Manifest, all: readonly Manifest[]): readonly Removal[] {
  const selector = Object.entries(mapOf(fieldAt(service.object, 'spec', 'selector'))).filter(
    ([key]) => !controllerLabels.test(key),
  );
  const candidates = all.flatMap((workload) => {
    const template = podTemplateOf(workload);
    if (template === undefined || namespaceOf(workload) !== namespaceOf(service)) return [];
    const labels = labelsOf(template);
    if (selector.some(([key, value]) => (labels[key] ?? value) !== value)) return [];
    return { workload, missing: selector.flatMap(([key]) => (labels[key] === undefined ? key : [])) };
  });
  if (candidates.some(({ missing }) => missing.length === 0)) return [];
  const found = candidates.find(
    ({ workload, missing }) => missing.length < selector.length && mayLabelPods(workload, all),
  );
  if (found === undefined) return [];
  return [
    {
      paths: found.missing.map((key) => ['spec', 'selector', key]),
      notice: `selects pods regardless of ${found.missing.join(', ')}, which the application sets at run time; the time to move that label is not tested`,
    },
  ];
}

function mayLabelPods(workload: Manifest, all: readonly Manifest[]): boolean {
  const { serviceAccountName, serviceAccount } = mapOf(podTemplateOf(workload)?.['spec']);
  const account = serviceAccountName ?? serviceAccount ?? 'default';
  const roles = new Set(
    all
      .filter(({ object }) =>
        listOf(fieldAt(object, 'subjects')).some((one) => mapOf(one)['name'] === account),
      )
      .map(({ object }) => fieldAt(object, 'roleRef', 'name')),
  );
  return (
    ['edit', 'admin', 'cluster-admin'].some((name) => roles.has(name)) ||
    all.some(
      (one) =>
        roles.has(one.object.metadata.name) &&
        ['patch', 'update'].some((verb) => roleAllows(one, verb, 'pods')),
    )
  );
}
