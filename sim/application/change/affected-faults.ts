/**
 * Selects the faults whose results a change can alter. The upgrade itself always runs. A field that is not listed here
 * gets all faults, and so does a change that alters what the plan derives from the manifests, such as a dependency.
 */

import { equalJson } from '../../../src/api/formats/json.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { faultKinds, type FaultKind } from '../application.ts';
import type { TestPlan } from '../plan-application.ts';

const hostFaults: readonly FaultKind[] = ['node-loss', 'zone-loss', 'drain', 'placement', 'spot', 'chaos'];

/** The first match for `Kind.path` decides. */
const faultsByField: readonly (readonly [RegExp, readonly FaultKind[]])[] = [
  // Their labels and annotations decide which pods are admitted, and which volumes are bound.
  [/^(?:Namespace|StorageClass|PersistentVolume)/, faultKinds],
  // Pods read these only when they start.
  [/^(?:ConfigMap|Secret)\.(?:data|stringData|binaryData)\./, ['rollout']],
  [/^(?:ConfigMap|Secret|ServiceAccount)\b|\.metadata\.(?:annotations|labels)\.|\.revisionHistoryLimit$/, []],
  [
    /ontainers\.(?:image|command|args|env|envFrom|resources)(?:\.|$)|\.volumes\.(?:configMap\.name|secret\.secretName)$/,
    [],
  ],
  [/\.(?:securityContext|imagePullSecrets|serviceAccountName|automountServiceAccountToken)\b/, []],
  [/^PodDisruptionBudget/, ['drain', 'spot']],
  [/\.(?:replicas|affinity|nodeSelector|tolerations|topologySpreadConstraints)\b/, hostFaults],
  [/Probe\b/, ['rollout', 'drain', 'dependency', 'cluster-restart', 'chaos']],
  [
    /\.(?:lifecycle|terminationGracePeriodSeconds|strategy|updateStrategy|minReadySeconds)\b/,
    ['rollout', 'drain', 'spot'],
  ],
];

/** `fields` are the paths that differ, each after its kind. `old` is the plan of the old version. */
export function affectedFaults(
  fields: readonly string[],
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
  return fields.flatMap((path) => {
    const label = /\.metadata\.labels\.(.*)/.exec(path)?.[1];
    if (label !== undefined && selected.has(label)) return faultKinds;
    if (countsRequests && path.includes('ontainers.resources')) return faultKinds;
    return faultsByField.find(([field]) => field.test(path))?.[1] ?? faultKinds;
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
