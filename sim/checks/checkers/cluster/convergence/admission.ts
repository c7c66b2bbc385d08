/** Whether admission may keep a controller from creating what it needs. */

import { listOf, mapOf } from '../../../../../src/api/formats/json.ts';
import { mustParseQuantity } from '../../../../../src/api/formats/quantity.ts';
import { builtinResources } from '../../../../../src/api/meta/resources.ts';
import type { StatefulSet } from '../../../../../src/api/types/apps.ts';
import type { ApiObject } from '../../../../../src/api/types/meta.ts';
import type { Pod, PodTemplateSpec } from '../../../../../src/api/types/pod.ts';
import { namespaces, resourceQuotas, serviceAccounts } from '../../../../../src/client/resources.ts';
import { isTerminating } from '../../workloads/objects.ts';
import { quotaUsage } from '../quota-usage.ts';
import type { Snapshot } from './snapshot.ts';

const dynamicAdmissionKinds = [
  'MutatingWebhookConfiguration',
  'ValidatingWebhookConfiguration',
  'MutatingAdmissionPolicyBinding',
  'ValidatingAdmissionPolicyBinding',
];
/** How long a rejection explains a missing object. It covers client-go's longest backoff. */
const rejectionMillis = 1_000_000;

/** Reports whether the creation of an object of a built-in kind other than Pod may be rejected. */
export function mayBeRejected(namespace: string | undefined, kind: string, snapshot: Snapshot): boolean {
  const { resource } = builtinResources.find((one) => one.kind === kind)!;
  const isLimited = (name: string): boolean =>
    name.includes(resource) || (kind === 'PersistentVolumeClaim' && name.endsWith('requests.storage'));
  const hasQuota = snapshot.state
    .list(resourceQuotas)
    .some(
      ({ metadata, spec }) =>
        metadata.namespace === namespace && Object.keys(spec.hard ?? {}).some(isLimited),
    );
  return isBlocked(namespace, resource, hasQuota, snapshot);
}

/** Reports whether the creation of another pod from the template may be rejected. */
export function mayRejectPod(
  owner: ApiObject,
  template: PodTemplateSpec | undefined,
  snapshot: Snapshot,
): boolean {
  const { state } = snapshot;
  const { namespace } = owner.metadata;
  if (template === undefined) return true;
  if (state.rejectedAtMillis.has(`${namespace}/pods`) && isInvalidPod(owner, template)) return true;
  const { serviceAccountName = 'default', priorityClassName, runtimeClassName } = template.spec;
  const level = state.get(namespaces, undefined, namespace ?? '')?.metadata.labels?.[
    'pod-security.kubernetes.io/enforce'
  ];
  const isMissing = (group: string, kind: string, name: string | undefined): boolean =>
    name !== undefined && state.get({ group, kind }, undefined, name) === undefined;
  const isRestricted = (level ?? 'privileged') !== 'privileged' || runtimeClassName !== undefined;
  if (isBlocked(namespace, 'pods', isRestricted, snapshot)) return true;
  if (!snapshot.runs('kube-apiserver')) return false;
  if (isMissing('scheduling.k8s.io', 'PriorityClass', priorityClassName)) return true;
  if (
    serviceAccountName !== 'default' &&
    state.get(serviceAccounts, namespace, serviceAccountName) === undefined
  )
    return true;
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace },
    spec: template.spec,
  } as unknown as ApiObject;
  return state.list(resourceQuotas).some((quota) => {
    if (quota.metadata.namespace !== namespace) return false;
    const totals = quotaUsage(quota, [...snapshot.pods, pod]);
    // A quota on CPU or memory also rejects containers that do not specify it, or whose requests are defaulted.
    const isUnspecified = (name: string): boolean => {
      const [, part = 'requests', resource] = /^(?:(requests|limits)\.)?(cpu|memory)$/.exec(name) ?? [];
      const { containers, initContainers = [] } = template.spec;
      return (
        resource !== undefined &&
        [...containers, ...initContainers].some(
          ({ resources }) => resources?.[part as 'requests' | 'limits']?.[resource] === undefined,
        )
      );
    };
    return Object.entries(quota.spec.hard ?? {}).some(
      ([name, limit]) =>
        isUnspecified(name) || (totals.get(name)?.nanos ?? 0n) > mustParseQuantity(limit).nanos,
    );
  });
}

/** For each version of an owner, whether the pods of its template are invalid. */
const invalidPods = new WeakMap<
  ApiObject,
  { readonly template: PodTemplateSpec; readonly isInvalid: boolean }
>();

function isInvalidPod(owner: ApiObject, template: PodTemplateSpec): boolean {
  if (invalidPods.get(owner)?.template !== template)
    invalidPods.set(owner, { template, isInvalid: failsValidation(owner, template) });
  return invalidPods.get(owner)!.isInvalid;
}

/** The API validates a pod more strictly than a template. */
function failsValidation(owner: ApiObject, { metadata, spec }: PodTemplateSpec): boolean {
  const { strategy } = builtinResources.find(({ kind }) => kind === 'Pod')!;
  const claims = ((owner as StatefulSet).spec.volumeClaimTemplates ?? []).map(({ metadata: { name } }) => ({
    name,
    persistentVolumeClaim: { claimName: name },
  }));
  const volumes = [...new Map([...(spec.volumes ?? []), ...claims].map((one) => [one.name, one])).values()];
  const { name, namespace } = owner.metadata;
  const pod = { metadata: { ...metadata, name, namespace }, spec: { ...spec, volumes } } as unknown as Pod;
  return (
    strategy.validate(strategy.prepareForCreate(strategy.applyDefaults(pod), { nowMillis: 0 })).length > 0
  );
}

/** A rule that is not modelled here counts only after a write of the resource was rejected in the namespace. */
function isBlocked(
  namespace: string | undefined,
  resource: string,
  hasRule: boolean,
  snapshot: Snapshot,
): boolean {
  const { state, nowMillis } = snapshot;
  const object = state.get(namespaces, undefined, namespace ?? '');
  // The API model of a component accepts objects in namespaces that do not exist.
  if (object === undefined ? snapshot.runs('kube-apiserver') : isTerminating(object)) return true;
  const dynamic = dynamicAdmissionKinds.flatMap((kind) =>
    state.list({ group: 'admissionregistration.k8s.io', kind }),
  );
  // A webhook can hold up a request without rejecting it.
  const intercepted = ['webhooks', 'rules', 'resources'].reduce<readonly unknown[]>(
    (parents, field) => parents.flatMap((parent) => listOf(mapOf(parent)[field])),
    dynamic,
  );
  if ([resource, `${resource}/*`, '*', '*/*'].some((name) => intercepted.includes(name))) return true;
  const ranges = state.list({ group: '', kind: 'LimitRange' });
  const mayReject =
    hasRule || dynamic.length > 0 || ranges.some((one) => one.metadata.namespace === namespace);
  const key = `${namespace}/${resource}`;
  const wasRejected = nowMillis < (state.rejectedAtMillis.get(key) ?? -Infinity) + rejectionMillis;
  return state.exemptions.grant('exempt-rejected-write', key, mayReject && wasRejected);
}
