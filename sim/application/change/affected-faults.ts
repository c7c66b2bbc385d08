/**
 * Selects the faults whose results a change can alter. The upgrade itself always runs. A field that is not listed here
 * gets all faults, and so does a change that alters what the plan derives from the manifests, such as a dependency.
 */

import { equalJson } from '../../../src/api/formats/json.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { faultKinds, type FaultKind } from '../application.ts';
import type { TestPlan } from '../plan-application.ts';
import type { FieldPath, Item } from './inventory.ts';
import { podTemplatePathOf } from '../../manifests/pod-templates.ts';

const hostFaults: readonly FaultKind[] = ['node-loss', 'zone-loss', 'drain', 'placement', 'spot', 'chaos'];

const stopFaults: readonly FaultKind[] = ['rollout', 'drain', 'spot'];
const probeFaults: readonly FaultKind[] = ['rollout', 'drain', 'dependency', 'cluster-restart', 'chaos'];

/** The faults for a field and everything in it, by the field's keys. */
type FaultTable = readonly (readonly [path: FieldPath, faults: readonly FaultKind[]])[];

/** `paths` is a list of fields, each with dots between its keys. */
function rows(paths: string, faults: readonly FaultKind[]): FaultTable {
  return paths.split(' ').map((path) => [path === '' ? [] : path.split('.'), faults]);
}

const metadataFields = rows('metadata.labels metadata.annotations', []);
/** Pods read these only when they start. */
const configurationFields = [...rows('data stringData binaryData', ['rollout']), ...rows('', [])];

const fieldsByKind = new Map<string, FaultTable>([
  // Their labels and annotations decide which pods are admitted, and which volumes are bound.
  ...['Namespace', 'StorageClass', 'PersistentVolume', 'PersistentVolumeClaim'].map(
    (kind) => [kind, []] as const,
  ),
  ['ConfigMap', configurationFields],
  ['Secret', configurationFields],
  ['ServiceAccount', rows('', [])],
  ['PodDisruptionBudget', [...metadataFields, ...rows('', ['drain', 'spot'])]],
]);

const workloadFields = [
  ...metadataFields,
  ...rows('spec.revisionHistoryLimit', []),
  ...rows('spec.replicas', hostFaults),
  ...rows('spec.strategy spec.updateStrategy spec.minReadySeconds', stopFaults),
];

const containerFields = [
  ...rows('image command args env envFrom resources securityContext', []),
  ...rows('livenessProbe readinessProbe startupProbe', probeFaults),
  ...rows('lifecycle', stopFaults),
];

const containerLists = ['containers', 'initContainers'];

const templateFields = [
  ...metadataFields,
  ...containerLists.flatMap((list) => below(['spec', list], containerFields)),
  ...below(
    ['spec'],
    [
      ...rows('volumes.configMap.name volumes.secret.secretName', []),
      ...rows('securityContext imagePullSecrets serviceAccountName automountServiceAccountToken', []),
      ...rows('affinity nodeSelector tolerations topologySpreadConstraints', hostFaults),
      ...rows('terminationGracePeriodSeconds', stopFaults),
    ],
  ),
];

const resourceFields = containerLists.flatMap((list) => rows(`spec.${list}.resources`, faultKinds));

function below(prefix: FieldPath, table: FaultTable): FaultTable {
  return table.map(([path, faults]) => [[...prefix, ...path], faults]);
}

/** The first row that contains a field decides. */
function tableOf({ kind, manifest }: Item, countsRequests: boolean): FaultTable {
  const template = manifest && podTemplatePathOf(manifest);
  if (template === undefined) return fieldsByKind.get(kind) ?? metadataFields;
  return [
    ...below(template, [...(countsRequests ? resourceFields : []), ...templateFields]),
    ...workloadFields,
  ];
}

/** `fields` are those that differ. `old` is the plan of the old version. */
export function affectedFaults(
  fields: readonly { readonly item: Item; readonly path: FieldPath }[],
  plan: TestPlan,
  old: TestPlan | undefined,
  hasNodeCapacity: boolean,
): readonly FaultKind[] {
  const { settings, hasFixedNodes } = plan.application;
  if (settings.areFaultsExplicit) return faultKinds;
  if (fields.length === 0) return [];
  if (old === undefined || !equalJson(modelOf(plan), modelOf(old))) return faultKinds;
  const objects = [...plan.manifests, ...old.manifests].map(({ object }) => object);
  // An upgrade does not replace the pods of such a workload.
  const keepsPods = (one: (typeof objects)[number]): boolean =>
    fieldAt(one, 'spec', 'updateStrategy', 'type') === 'OnDelete' ||
    Number(fieldAt(one, 'spec', 'updateStrategy', 'rollingUpdate', 'partition')) > 0;
  if (objects.some(keepsPods)) return faultKinds;
  const selected = new Set(objects.flatMap(selectorsIn).flatMap(wordsIn));
  const countsRequests =
    hasFixedNodes ||
    hasNodeCapacity ||
    objects.some(({ kind }) => /^(?:ResourceQuota|LimitRange|HorizontalPodAutoscaler)$/.test(kind));
  return fields.flatMap(({ item, path }) => {
    if (path.at(-2) === 'labels' && selected.has(path.at(-1)!)) return faultKinds;
    const row = tableOf(item, countsRequests).find(([prefix]) => prefix.every((key, i) => key === path[i]));
    return row?.[1] ?? faultKinds;
  });
}

/** It leaves out the two properties that only follow from replicas, placement and probes. */
function modelOf({ application: { settings, services, exposure }, auxiliary }: TestPlan): unknown {
  const { mayLoseCapacity: _capacity, livenessSecondsMax: _liveness, ...others } = exposure;
  return [settings.behaviours, services, others, auxiliary];
}

function selectorsIn(value: unknown): readonly unknown[] {
  return Object.entries(typeof value === 'object' ? (value ?? {}) : {}).flatMap(([key, item]) =>
    /selector$|LabelKeys$/i.test(key) ? [item] : selectorsIn(item),
  );
}

/** Returns all keys and strings within a value. */
function wordsIn(value: unknown): readonly string[] {
  if (typeof value !== 'object' || value === null) return typeof value === 'string' ? [value] : [];
  return Object.entries(value).flatMap(([key, item]) => [key, ...wordsIn(item)]);
}
