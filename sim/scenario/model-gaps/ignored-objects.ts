/** Recognizes the changes of objects that no simulated component reads. */

import { equalJson, listOf, mapOf } from '../../../src/api/formats/json.ts';
import { failoverConfigMap } from '../../../src/api/nodes/failover-settings.ts';
import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import type { NetworkPolicy, PolicyPeer } from '../../../src/api/types/networking.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { isOutside } from '../../checks/availability/service-workload.ts';
import { appliedEntries } from '../../cluster/containers/behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { webhooksOf } from '../../manifests/adapt.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { routeKinds } from '../../manifests/gateway-api.ts';
import { referencesIn, stringsIn } from '../../manifests/placeholders.ts';
import { simulatedKinds } from './simulated-fields.ts';
import { isFaulty, podOf, servicesOf, type Model } from './unmodelled-pods.ts';

export interface Change {
  readonly object: NewObject<ApiObject>;
  /** Undefined if the manifests have no earlier version. */
  readonly previous: NewObject<ApiObject> | undefined;
  readonly isDeleted?: boolean;
}

/** Returns why a change cannot have the effect that it has on a real cluster, and the remedy if there is one. */
export function whyIgnored(change: Change, model: Model): string | undefined {
  const { object } = change;
  const { raw, catalog } = model;
  if (catalog.foreign.includes(object)) return 'the cluster does not run its controller';
  if (object.kind === 'APIService' && fieldAt(object, 'spec', 'service') !== undefined)
    return 'no container runs the code of its API server';
  if (webhooksOf(object).length > 0) return whyNotCalled(change, model);
  // The user's own code can read any object.
  if ((raw.controllers ?? raw.extensions) !== undefined) return undefined;
  const resource = catalog.kinds.named(object.kind.toLowerCase());
  if (resource === undefined) return undefined;
  const isAsserted = stringsIn(raw.expect).some((text) => text.toLowerCase().includes(resource.resource));
  if (isAsserted) return undefined;
  if (['Ingress', 'IngressClass', 'Gateway', 'ReferenceGrant', ...routeKinds].includes(object.kind))
    return raw.workload?.service?.some(isOutside) === true
      ? undefined
      : 'no `service` workload has `via: ingress`';
  if (resource.isCustom === true) return whyNotReconciled(change, model);
  if (!simulatedKinds.has(object.kind)) return 'no simulated component acts on this kind';
  if (object.kind === 'NetworkPolicy') return whyNotEnforced(change, model);
  if (object.kind === 'ConfigMap' || object.kind === 'Secret') return whyNotRead(change, model);
  return resource.group === 'rbac.authorization.k8s.io' ? whyNotAuthorized(change, model) : undefined;
}

function whyNotCalled({ object, previous, isDeleted }: Change, { raw, catalog }: Model): string | undefined {
  if (object.kind === 'CustomResourceDefinition')
    return isDeleted === true ? undefined : 'conversion webhooks are not called';
  if (raw.controllers?.some(({ replaces }) => replaces === undefined) === true)
    return 'a scenario with `controllers` calls no admission webhooks';
  for (const webhook of webhooksOf(object)) {
    const { service, caBundle } = mapOf(webhook['clientConfig']);
    const { name, namespace } = mapOf(service);
    const isServed = catalog.versions.some(
      ({ object: { kind, metadata } }) =>
        kind === 'Service' && metadata.name === name && (metadata.namespace ?? 'default') === namespace,
    );
    if (!isServed)
      return `no Service of the manifests serves the webhook ${String(webhook['name'])}; add one with pods, and break it with a step`;
    const before = previous && webhooksOf(previous).find((one) => one['name'] === webhook['name']);
    if (before !== undefined && fieldAt(before, 'clientConfig', 'caBundle') !== caBundle)
      return 'a caBundle is not verified; to make the calls fail, scale the pods of the webhook to 0';
  }
  return undefined;
}

/** A policy acts only on simulated requests, and the `service` workload's client has no labels. */
function whyNotEnforced({ object, isDeleted }: Change, { raw, catalog }: Model): string | undefined {
  const { podSelector = {}, policyTypes, ingress = [], egress } = (object as NetworkPolicy).spec ?? {};
  const pods = catalog.versions
    .flatMap((manifest) => podOf(manifest) ?? [])
    .filter(({ metadata }) => metadata?.namespace === (object.metadata.namespace ?? 'default'))
    .filter(({ metadata }) => matchesLabelSelector(podSelector, metadata?.labels));
  const limitsIngress = policyTypes?.includes('Ingress') ?? true;
  if (isDeleted === true || pods.length === 0 || (limitsIngress && ingress.length === 0)) return undefined;
  const hasClient = servicesOf(catalog.versions).some(
    (service) =>
      pods.some((pod) => selects(service, pod)) &&
      raw.workload?.service?.some((one) => one.name === service.metadata.name && !isOutside(one)) === true,
  );
  const isOpen = (peer: PolicyPeer): boolean => stringsIn(peer).every((text) => text === '0.0.0.0/0');
  if (limitsIngress && hasClient && !ingress.some(({ from = [] }) => from.length === 0 || from.some(isOpen)))
    return 'the client of the `service` workload has no labels, and passes every `from`; request a Service whose pods have this one in `depends-on`';
  const stated = pods.flatMap((pod) =>
    pod.spec.containers.flatMap((one) => appliedEntries(raw.behaviours ?? [], pod, one)),
  );
  const hasCalls = raw.cluster.infer === true || stated.some((one) => 'depends-on' in one);
  return (policyTypes?.includes('Egress') ?? egress !== undefined) && !hasCalls
    ? 'its pods send no requests; list what they call in `depends-on`'
    : undefined;
}

/** Finalizers and owner references take effect without the kind's controller. */
function whyNotReconciled({ object }: Change, { catalog }: Model): string | undefined {
  const isOwner = catalog.versions.some((one) =>
    one.object.metadata.ownerReferences?.some(({ kind }) => kind === object.kind),
  );
  const isTranslated = catalog.versions.some(({ translatedFrom }) => translatedFrom === object);
  return isOwner || isTranslated || object.metadata.finalizers !== undefined
    ? undefined
    : 'no controller acts on it; add one to `controllers`, or apply what it would create';
}

/** The kubelet acts on a missing object or key, but only a behaviour can state what a value does. */
function whyNotRead({ object, previous, isDeleted }: Change, { raw, catalog }: Model): string | undefined {
  const { name, namespace } = object.metadata;
  const { behaviours = [] } = raw;
  const readers = catalog.versions
    .flatMap((manifest) => podOf(manifest) ?? [])
    .filter(({ spec }) =>
      referencesIn(spec).some((one) => one.name === name && one.resource.kind === object.kind),
    );
  const isSystem =
    namespace === 'kube-system' && object.kind === 'ConfigMap' && name !== failoverConfigMap.name;
  const isCertificate = 'tls.crt' in valuesOf(object);
  // A pull secret, an optional reference and an argument name an object that no simulated kubelet needs.
  const isNamed = catalog.versions.some((one) =>
    stringsIn(podOf(one)?.spec ?? fieldAt(one.object, 'imagePullSecrets')).some((text) =>
      text.split(/[=/]/).includes(name ?? ''),
    ),
  );
  if (readers.length === 0)
    return isSystem || (previous !== undefined && (isCertificate || (isNamed && !behaviours.some(isFaulty))))
      ? 'no simulated component reads it; state the consequence in `behaviours`, with `fail` or `exit`'
      : undefined;
  const requiredKeys = new Set(readers.flatMap(({ spec }) => referencesIn(spec).flatMap(({ keys }) => keys)));
  const values = valuesOf(object);
  const hasNewValue = Object.entries(valuesOf(previous)).some(([key, old]) =>
    key in values ? !equalJson(values[key], old) : !requiredKeys.has(key),
  );
  const stated = readers.flatMap((pod) =>
    pod.spec.containers.flatMap((one) => appliedEntries(behaviours, pod, one)),
  );
  const readsAddresses = raw.cluster.infer === true || stringsIn(stated).includes('configured');
  if (isDeleted === true || !hasNewValue || stated.some(isFaulty)) return undefined;
  if (readsAddresses && !isSystem && !isCertificate) return undefined;
  return 'containers run no code that reads its values; state the consequence in `behaviours`, with `fail` or `exit`';
}

function valuesOf(object: Change['previous']): Readonly<Record<string, unknown>> {
  const { data, stringData, binaryData } = mapOf(object);
  return { ...mapOf(data), ...mapOf(stringData), ...mapOf(binaryData) };
}

/** Permissions matter to the cluster's components and to API workloads, but containers send no API requests. */
function whyNotAuthorized({ object, previous }: Change, { raw }: Model): string | undefined {
  const names = [
    object.metadata.name,
    ...listOf(fieldAt(previous, 'subjects')).map((one) => fieldAt(one, 'name')),
  ];
  const isOfComponent = names.some((name) =>
    /^system:(?!coredns|metrics-server|serviceaccount)/.test(String(name)),
  );
  const hasClients =
    raw.workload?.api !== undefined || raw.timeline?.some((step) => 'api-load' in step) === true;
  return previous === undefined || isOfComponent || hasClients
    ? undefined
    : 'containers send no API requests; state the consequence in `behaviours` instead';
}
