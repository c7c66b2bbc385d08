import { withCondition } from '../meta/conditions.ts';
import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { checkAnnotationUpdate, checkPodAnnotations } from '../pods/annotations.ts';
import { withAppArmorFields } from '../pods/app-armor.ts';
import { checkImageSpace } from '../pods/containers.ts';
import { defaultPodSpec } from '../pods/defaults.ts';
import { eachAt } from '../pods/each.ts';
import { withKeysInSelectors } from '../pods/label-keys.ts';
import { checkPodSpec } from '../pods/spec.ts';
import { nameWarnings } from '../pods/template.ts';
import { checkStatusUpdate } from '../pods/status.ts';
import { checkSpecUpdate } from '../pods/update.ts';
import { ephemeralContainers } from '../pods/ephemeral.ts';
import { qosClassOf } from '../pods/qos-class.ts';
import { resize } from '../pods/resize.ts';
import { podWarnings } from '../pods/warnings.ts';
import type { Resource, WriteContext } from '../meta/resource.ts';
import { formatTime } from '../formats/time.ts';
import type { ApiObject } from '../types/meta.ts';
import type { Pod } from '../types/pod.ts';
import { define, withParts } from './define.ts';
import { podCells, podRowConditions } from './pod-cells.ts';

/** The default termination grace period of a pod. */
const gracePeriodSecondsDefault = 30;

/** Pods. The kubelet owns their status, and the scheduler binds each to a node once. */
export const pods: Resource = define('v1', 'pods', {
  subresources: [
    'attach',
    'binding',
    'ephemeralcontainers',
    'eviction',
    'exec',
    'log',
    'portforward',
    'proxy',
    'resize',
    'status',
  ],
  fields: {
    'spec.hostNetwork': (pod) => String(mapOf(pod['spec'])['hostNetwork'] ?? false),
    'spec.host': (pod) => textOf(mapOf(pod['spec'])['nodeName']),
    // kube-apiserver accepts this label, but its value is always empty.
    'status.podIPs': () => '',
  },
  cells: podCells,
  rowConditionsOf: podRowConditions,
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  gracefulDeletion: podGracePeriodSeconds,
  defaults: (pod) =>
    withParts(pod, { spec: defaultPodSpec(mapOf(pod['spec'])), ...defaultStatus(pod['status']) }),
  prepareForCreate: (pod) => withAppArmorFields(withKeysInSelectors(pod)),
  newStatus,
  prepareForStatusUpdate(pod, old) {
    const status = mapOf(pod['status']);
    const oldMetadata = mapOf(old['metadata']);
    // A status update cannot change owner references, because a kubelet may not know all of them.
    const { ownerReferences: _, ...metadata } = mapOf(pod['metadata']);
    const owners = oldMetadata['ownerReferences'];
    return withParts(pod, {
      metadata: owners === undefined ? metadata : { ...metadata, ownerReferences: owners },
      status:
        textOf(status['qosClass']) === ''
          ? { ...status, qosClass: mapOf(old['status'])['qosClass'] }
          : status,
    });
  },
  validate: validatePod,
  validateCreate(pod) {
    const errors = new FieldErrors();
    const { ephemeralContainers, nodeName, schedulingGates } = mapOf(pod['spec']);
    if (ephemeralContainers !== undefined)
      errors.forbidden('spec.ephemeralContainers', 'cannot be set on create');
    if (nodeName !== undefined && schedulingGates !== undefined)
      errors.forbidden('spec.nodeName', 'cannot be set until all schedulingGates have been cleared');
    return errors.list;
  },
  validateUpdate(pod, old) {
    const errors = new FieldErrors();
    const { annotations } = mapOf(pod['metadata']);
    checkAnnotationUpdate(annotations, mapOf(old['metadata'])['annotations'], 'metadata.annotations', errors);
    checkSpecUpdate(mapOf(pod['spec']), mapOf(old['spec']), errors);
    return errors.list;
  },
  validateStatusUpdate(pod, old) {
    const errors = new FieldErrors();
    checkStatusUpdate(pod, old, errors);
    return errors.list;
  },
  parts: { ephemeralcontainers: ephemeralContainers, resize },
  warnings: (pod, old) => [
    ...(old === undefined ? nameWarnings(mapOf(pod['metadata'])['name'], "the Pod's hostname") : []),
    ...podWarnings(pod, ''),
  ],
});

/**
 * Returns the initial status. It includes the condition for a gated pod, because no scheduler processes such
 * a pod.
 */
function newStatus(pod: JsonMap, { nowMillis }: WriteContext): JsonMap {
  const spec = mapOf(pod['spec']);
  const status = { phase: 'Pending', qosClass: qosClassOf(spec) };
  if (spec['schedulingGates'] === undefined) return status;
  const message = 'Scheduling is blocked due to non-empty scheduling gates';
  const gated = { type: 'PodScheduled', status: 'False', reason: 'SchedulingGated', message } as const;
  return withCondition(status, gated, formatTime(nowMillis));
}

function validatePod(pod: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  const spec = mapOf(pod['spec']);
  const { name, annotations } = mapOf(pod['metadata']);
  checkPodAnnotations(annotations, spec, 'metadata.annotations', errors);
  checkPodSpec(spec, 'spec', { isPod: true, podName: textOf(name) }, errors);
  // These checks apply only to pods. Templates predate them and remain more lenient.
  if (spec['serviceAccountName'] === undefined) checkNoTokens(spec['volumes'], errors);
  for (const list of ['containers', 'initContainers'])
    eachAt(spec[list], `spec.${list}`, (container, path) => checkImageSpace(container, path, errors));
  return errors.list;
}

/**
 * Keeps `podIP` equal to the first of `podIPs`. If they disagree `podIP` wins, because older kubelets set
 * only that.
 */
function defaultStatus(status: unknown): JsonMap {
  if (!isMap(status)) return {};
  const { podIP, podIPs } = status;
  const first = mapOf(listOf(podIPs)[0])['ip'];
  if (podIP === first || (podIP === undefined && first === undefined)) return {};
  return {
    status:
      typeof podIP === 'string' && podIP !== ''
        ? { ...status, podIPs: [{ ip: podIP }] }
        : { ...status, podIP: first },
  };
}

/** Rejects token projections in a pod that has no service account. */
function checkNoTokens(volumes: unknown, errors: FieldErrors): void {
  eachAt(volumes, 'spec.volumes', ({ projected }, path) => {
    if (projected === undefined) return;
    eachAt(mapOf(projected)['sources'], `${path}.projected.sources`, (source, field) => {
      if (source['serviceAccountToken'] !== undefined)
        errors.forbidden(
          `${field}.serviceAccountToken`,
          'must not be specified when serviceAccountName is not set',
        );
    });
  });
}

/**
 * Returns the grace period of a deleted pod: the requested one, or else the pod's own. Unscheduled and
 * terminated pods are deleted immediately.
 */
function podGracePeriodSeconds(object: ApiObject, requestedSeconds: number | undefined): number {
  const { spec, status } = object as Pod;
  if ((spec.nodeName ?? '') === '' || status?.phase === 'Failed' || status?.phase === 'Succeeded') return 0;
  const seconds = requestedSeconds ?? spec.terminationGracePeriodSeconds ?? gracePeriodSecondsDefault;
  return seconds < 0 ? 1 : seconds;
}
