import { isMap, listOf, mapOf, setOwn } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { structNamed } from './library.ts';
import type { Field, FieldType, Struct } from './schema.ts';
import { zeroOf } from './zero.ts';

/**
 * Reproduces how Kubernetes serializes its internal types. They have no JSON tags, so every field appears
 * under its Go name, and absent fields are null or zero. Clients see this form in validation errors (`Invalid
 * value: {"Privileged":true,…}`) and in the annotations that carry fields for older API versions.
 */

/** Converts `value`, an object of a type such as 'v1.SecurityContext', to the internal form. */
export function internalForm(value: unknown, name: string): unknown {
  return value === undefined || value === null ? null : ofStruct(structNamed(name), mapOf(value));
}

/** The inverse of `internalForm`. Values of a wrong type are left unchanged. */
export function fromInternalForm(value: unknown, name: string): JsonMap {
  return toStruct(structNamed(name), mapOf(value));
}

/** Reports whether the internal and external forms of a type are the same. */
function isShared(struct: Struct): boolean {
  return struct.name.startsWith('meta/v1.');
}

function ofStruct(struct: Struct, object: JsonMap): unknown {
  if (isShared(struct)) return object;
  const result: Record<string, unknown> = {};
  for (const field of internalFields(struct)) {
    const value = object[field.name];
    // ObjectMeta and TypeMeta are embedded structs.
    if (field.name === 'metadata') Object.assign(result, mapOf(value));
    else if (!struct.byName.has('metadata') || (field.name !== 'kind' && field.name !== 'apiVersion'))
      result[goName(field.name)] = ofField(field, value);
  }
  return result;
}

function ofField(field: Field, value: unknown): unknown {
  if (value !== undefined && value !== null) return ofValue(field.type, value);
  if (field.pointer) return null;
  return field.type.kind === 'struct' ? ofStruct(field.type.struct, {}) : zeroOf(field.type);
}

function ofValue(type: FieldType, value: unknown): unknown {
  switch (type.kind) {
    case 'struct':
      return ofStruct(type.struct, mapOf(value));
    case 'list':
      return listOf(value).map((item) => ofValue(type.element, item));
    case 'map': {
      const result: Record<string, unknown> = {};
      for (const [key, item] of Object.entries(mapOf(value)))
        setOwn(result, key, ofValue(type.element, item));
      return result;
    }
    case 'scalar':
    case 'variant':
      return value;
  }
}

function toStruct(struct: Struct, object: JsonMap): JsonMap {
  if (isShared(struct)) return object;
  const result: Record<string, unknown> = {};
  for (const field of struct.fields) {
    const value = object[goName(field.name)];
    if (value !== undefined && value !== null) result[field.name] = toValue(field.type, value);
  }
  return result;
}

function toValue(type: FieldType, value: unknown): unknown {
  if (type.kind === 'struct') return isMap(value) ? toStruct(type.struct, value) : value;
  if (type.kind === 'list') return listOf(value).map((item) => toValue(type.element, item));
  return value;
}

/** Prefixes that Go names write in upper case. */
const initialisms: ReadonlySet<string> = new Set(
  'api aws cel cpu csi dns fc fs gce gmsa grpc http id ip iqn iscsi nfs os pd pid pvc rbd se tcp tty uid uri url'.split(
    ' ',
  ),
);

const irregular: Readonly<Record<string, string>> = {
  cephfs: 'CephFS',
  scaleIO: 'ScaleIO',
  storageos: 'StorageOS',
  wwids: 'WWIDs',
};

/** Returns the Go name of a field: `seLinuxOptions` becomes `SELinuxOptions`. */
export function goName(name: string): string {
  const special = irregular[name];
  if (special !== undefined) return special;
  const beginning = /^[a-z]+/.exec(name)?.[0] ?? '';
  const word = initialisms.has(beginning)
    ? beginning.toUpperCase()
    : beginning.slice(0, 1).toUpperCase() + beginning.slice(1);
  return word + name.slice(beginning.length);
}

/** The field order of internal structs, where it differs from that of the API. */
const orders: Readonly<Record<string, string>> = {
  'v1.PodSpec':
    'volumes initContainers containers ephemeralContainers restartPolicy terminationGracePeriodSeconds activeDeadlineSeconds dnsPolicy nodeSelector serviceAccountName automountServiceAccountToken nodeName securityContext imagePullSecrets hostname subdomain setHostnameAsFQDN affinity schedulerName tolerations hostAliases priorityClassName priority preemptionPolicy dnsConfig readinessGates runtimeClassName overhead enableServiceLinks topologySpreadConstraints os schedulingGates resourceClaims resources hostnameOverride schedulingGroup',
};

function internalFields(struct: Struct): readonly Field[] {
  const order = orders[struct.name];
  return order === undefined ? struct.fields : order.split(' ').map((name) => struct.byName.get(name)!);
}
