/** Whether admission may keep a controller from creating what it needs. In doubt, it may. */

import { mustParseQuantity } from '../../../../../src/api/formats/quantity.ts';
import { builtinResources } from '../../../../../src/api/meta/resources.ts';
import type { ApiObject } from '../../../../../src/api/types/meta.ts';
import type { PodTemplateSpec } from '../../../../../src/api/types/pod.ts';
import { namespaces, resourceQuotas, serviceAccounts } from '../../../../../src/client/resources.ts';
import { quotaUsage } from '../quota-usage.ts';
import { isTerminating } from '../../workloads/objects.ts';
import { type Snapshot } from './snapshot.ts';

const dynamicAdmissionKinds = [
  'MutatingWebhookConfiguration',
  'ValidatingWebhookConfiguration',
  'MutatingAdmissionPolicyBinding',
  'ValidatingAdmissionPolicyBinding',
];

/** Reports whether the creation of an object of a built-in kind other than Pod may be rejected. */
export function mayBeRejected(namespace: string | undefined, kind: string, snapshot: Snapshot): boolean {
  const { resource } = builtinResources.find((one) => one.kind === kind)!;
  const isLimited = (name: string): boolean =>
    name.includes(resource) || (kind === 'PersistentVolumeClaim' && name.endsWith('requests.storage'));
  return (
    mayRejectAnything(namespace, snapshot) ||
    snapshot.state
      .list(resourceQuotas)
      .some(
        ({ metadata, spec }) =>
          metadata.namespace === namespace && Object.keys(spec.hard ?? {}).some(isLimited),
      )
  );
}

/** Reports whether the creation of another pod from the template may be rejected. */
export function mayRejectPod(
  { metadata: { namespace } }: ApiObject,
  template: PodTemplateSpec | undefined,
  snapshot: Snapshot,
): boolean {
  const { state } = snapshot;
  if (template === undefined || mayRejectAnything(namespace, snapshot)) return true;
  const { serviceAccountName = 'default', priorityClassName, runtimeClassName } = template.spec;
  const level = state.get(namespaces, undefined, namespace ?? '')?.metadata.labels?.[
    'pod-security.kubernetes.io/enforce'
  ];
  const isMissing = (group: string, kind: string, name: string | undefined): boolean =>
    name !== undefined && state.get({ group, kind }, undefined, name) === undefined;
  if ((level ?? 'privileged') !== 'privileged' || runtimeClassName !== undefined) return true;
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

function mayRejectAnything(namespace: string | undefined, { state }: Snapshot): boolean {
  const object = state.get(namespaces, undefined, namespace ?? '');
  return (
    object === undefined ||
    isTerminating(object) ||
    state.list({ group: '', kind: 'LimitRange' }).some(({ metadata }) => metadata.namespace === namespace) ||
    dynamicAdmissionKinds.some(
      (kind) => state.list({ group: 'admissionregistration.k8s.io', kind }).length > 0,
    )
  );
}
