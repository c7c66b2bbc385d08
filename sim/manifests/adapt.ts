/** Handles the objects that need a program which a scenario's cluster does not run. */

import { storageClassOf } from '../../src/api/kinds/volumes.ts';
import { listOf, mapOf, type JsonMap } from '../../src/api/formats/json.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { localPathProvisioner } from '../../src/api/storage/binding.ts';
import { isDefinition } from './kinds.ts';
import type { Manifest } from './manifest.ts';
import { storageTypeOf } from './storage-classes.ts';
import { isGatewayObject, routeKinds } from './gateway-api.ts';

interface Adaptation {
  /** The object to apply instead, or undefined to skip it. */
  readonly object: NewObject<ApiObject> | undefined;
  /** What differs from a real cluster, as a sentence that follows the object's name. */
  readonly notice?: string;
}

/** Kinds that the API server responds to but does not store. */
export function isRequestOnly({ apiVersion }: NewObject<ApiObject>): boolean {
  return /^(authentication|authorization|metrics)\.k8s\.io\//.test(apiVersion);
}

/** Returns the admission webhooks or the conversion webhook that an object defines. Each has a `clientConfig`. */
export function webhooksOf(object: NewObject<ApiObject>): readonly JsonMap[] {
  const { webhooks, spec } = mapOf(object);
  if (object.apiVersion.startsWith('admissionregistration.k8s.io/')) return listOf(webhooks).map(mapOf);
  const { strategy, webhook } = mapOf(mapOf(spec)['conversion']);
  return isDefinition(object) && strategy === 'Webhook' ? [mapOf(webhook)] : [];
}

/** `siblings` are the objects that are applied together with this one, or before it. */
export function adapt(
  { object, resource }: Manifest,
  siblings: readonly Pick<Manifest, 'object'>[],
  { hasDriver, hasControllers }: { readonly hasDriver: boolean; readonly hasControllers: boolean },
): Adaptation {
  const fields = object as unknown as JsonMap;
  const spec = mapOf(fields['spec']);
  const changed = (changes: JsonMap, notice: string): Adaptation => ({
    object: { ...object, ...changes },
    notice,
  });
  if (isGatewayObject(object) && [...routeKinds, 'ReferenceGrant'].includes(object.kind)) return { object };
  if (resource.isCustom === true) return { object, notice: 'is stored, but no controller acts on it' };
  switch (resource.kind) {
    case 'ValidatingWebhookConfiguration':
    case 'MutatingWebhookConfiguration':
      return adaptWebhooks(object, hasControllers ? [] : siblings.map((one) => one.object));
    case 'APIService':
      return spec['service'] === undefined
        ? { object }
        : { object: undefined, notice: 'is skipped, because no container runs the code of its API server' };
    case 'CustomResourceDefinition':
      return mapOf(spec['conversion'])['strategy'] === 'Webhook'
        ? changed(
            { spec: { ...spec, conversion: { strategy: 'None' } } },
            'is created without its conversion webhook, because no container runs the code of the webhook',
          )
        : { object };
    case 'StorageClass': {
      const isStatic = siblings.some(
        ({ object: one }) => one.kind === 'PersistentVolume' && storageClassOf(one) === object.metadata.name,
      );
      const provisioner = String(fields['provisioner']);
      if (hasDriver && storageTypeOf(provisioner) !== 'local') return { object };
      if (isStatic || [localPathProvisioner, 'kubernetes.io/no-provisioner'].includes(provisioner))
        return { object };
      return changed(
        { provisioner: localPathProvisioner, volumeBindingMode: 'WaitForFirstConsumer' },
        `provisions volumes that are local to one node, because no container runs the code of ${provisioner}`,
      );
    }
    case 'PersistentVolumeClaim':
      if (!needsDriver(fields)) break;
      return changed(withoutDriverFields(fields), driverNotice);
    case 'StatefulSet': {
      const claims = listOf(spec['volumeClaimTemplates']).map(mapOf);
      if (!claims.some(needsDriver)) break;
      return changed(
        { spec: { ...spec, volumeClaimTemplates: claims.map(withoutDriverFields) } },
        driverNotice,
      );
    }
    case 'NetworkPolicy':
    case 'Ingress':
    case 'Service':
    case 'Node':
      return { object };
  }
  // Generators write a status of zeros, which loses nothing.
  return hasContent(fields['status'])
    ? { object, notice: 'has a status, which the API server ignores' }
    : { object };
}

/** Keeps the rules of the webhooks whose Service is among `served`, for sim/cluster/traffic/modelled-webhooks.ts. */
function adaptWebhooks(object: NewObject<ApiObject>, served: readonly NewObject<ApiObject>[]): Adaptation {
  const isServed = (webhook: JsonMap): boolean => {
    const { name, namespace } = mapOf(mapOf(webhook['clientConfig'])['service']);
    return served.some(
      ({ kind, metadata }) =>
        kind === 'Service' && metadata.name === name && (metadata.namespace ?? namespace) === namespace,
    );
  };
  const all = webhooksOf(object);
  if (all.every(isServed))
    return { object, notice: 'allows every request unchanged while its Service responds' };
  const changes = {
    webhooks: all.map((webhook) => (isServed(webhook) ? webhook : { ...webhook, rules: [] })),
  };
  return {
    object: { ...object, ...changes },
    notice: 'is created without rules for the webhooks that no container serves',
  };
}

/** The fields of a claim's spec with which the local-path provisioner would leave it Pending. */
const driverFields = ['dataSource', 'dataSourceRef', 'volumeAttributesClassName'];
const driverNotice =
  'gets empty volumes without attributes, because no container runs the code of a storage driver';

function needsDriver(claim: JsonMap): boolean {
  return driverFields.some((field) => hasContent(mapOf(claim['spec'])[field]));
}

function withoutDriverFields(claim: JsonMap): JsonMap {
  const kept = Object.entries(mapOf(claim['spec'])).filter(([field]) => !driverFields.includes(field));
  return { ...claim, spec: Object.fromEntries(kept) };
}

function hasContent(value: unknown): boolean {
  return typeof value === 'object' && value !== null ? Object.values(value).some(hasContent) : Boolean(value);
}
