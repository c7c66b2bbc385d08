/**
 * Stands in for the objects that pods need to start, and that the application's own code or another system would
 * create. Neither runs in simulation.
 */

import { isMap, listOf, mapOf, textOf, type JsonMap } from '../../src/api/formats/json.ts';
import { configMaps } from '../../src/api/kinds/configmaps.ts';
import { persistentVolumeClaims } from '../../src/api/kinds/persistentvolumeclaims.ts';
import { persistentVolumes } from '../../src/api/kinds/persistentvolumes.ts';
import { secrets } from '../../src/api/kinds/secrets.ts';
import { storageClassOf } from '../../src/api/kinds/volumes.ts';
import { apiVersionOf, type Resource } from '../../src/api/meta/resource.ts';
import { fieldAt } from './fields.ts';
import { identityOf, namespaceOf, type Manifest } from './manifest.ts';
import { podTemplateOf } from './pod-templates.ts';
import { runtimeClasses } from '../../src/api/kinds/runtimeclasses.ts';
import { serviceAccounts } from '../../src/api/kinds/serviceaccounts.ts';
import { isGatewayObject } from './gateway-api.ts';

export const placeholderValue = 'placeholder';

interface Reference {
  readonly resource: Resource;
  readonly name: string;
  readonly keys: readonly string[];
  /** The fields of the placeholder, for a kind without keys. */
  readonly content?: JsonMap;
}

/** The fields of a pod that refer to an object which the pod needs to start. */
const referenceFields: ReadonlyMap<string, Resource> = new Map([
  ['secret', secrets],
  ['secretRef', secrets],
  ['secretKeyRef', secrets],
  ['configMap', configMaps],
  ['configMapRef', configMaps],
  ['configMapKeyRef', configMaps],
]);

/** What is known about the systems around an application. */
interface Surroundings {
  /** The custom resources that are skipped. */
  readonly foreign: readonly object[];
  /** Whether any object may be managed elsewhere. */
  readonly hasStandIns: boolean;
}

/**
 * Returns an object for each one that `added` needs, that `all` does not define, and that something could
 * supply. Any other missing object is a mistake that would also stop the pods on a real cluster.
 */
export function placeholdersFor(
  added: readonly Manifest[],
  all: readonly Manifest[],
  { foreign, hasStandIns }: Surroundings,
): readonly Manifest[] {
  const defined = new Map(all.map((one) => [identityOf(one), one]));
  const placeholders = new Map<string, Manifest>();
  for (const manifest of added) {
    const references = hasStandIns
      ? requirementsOf(manifest, all)
      : referencesIn(podTemplateOf(manifest)?.['spec']);
    for (const reference of references) {
      const { resource, name, keys } = reference;
      const metadata = {
        name,
        ...(resource.namespaced && { namespace: namespaceOf(manifest) ?? 'default' }),
      };
      const object = { apiVersion: apiVersionOf(resource), kind: resource.kind, metadata };
      const identity = identityOf({ object, resource });
      const earlier = placeholders.get(identity) ?? defined.get(identity);
      const field = resource === secrets ? 'stringData' : 'data';
      const known = mapOf(mapOf(earlier?.object)[field]);
      const isNeeded =
        earlier === undefined
          ? hasStandIns ||
            all.some((one) => couldCreate(one, reference)) ||
            foreign.some((one) => stringsIn(one).includes(name))
          : earlier.isStandIn === true && keys.some((key) => !(key in known));
      if (!isNeeded || isImplied(reference, manifest, all)) continue;
      const data = { ...known, ...Object.fromEntries(keys.map((key) => [key, placeholderValue])) };
      const content = reference.content ?? { [field]: data };
      const location = earlier?.location ?? manifest.location;
      placeholders.set(identity, {
        object: { ...earlier?.object, ...object, ...content },
        resource,
        location,
        isStandIn: true,
      });
    }
  }
  const created = [...placeholders.values()];
  // A placeholder for a claim needs a volume in turn.
  return created.length === 0 ? [] : [...placeholdersFor(created, all, { foreign, hasStandIns }), ...created];
}

/** Returns the objects without which the pods of a workload cannot start, or a claim cannot bind. */
export function requirementsOf(manifest: Manifest, all: readonly Manifest[] = []): readonly Reference[] {
  if (manifest.resource === persistentVolumeClaims) return volumeOf(manifest, all);
  const spec = mapOf(podTemplateOf(manifest)?.['spec']);
  // The real claim's access mode is unknown, and with this one no finding depends on it.
  const content = {
    spec: {
      accessModes: ['ReadWriteMany'],
      storageClassName: '',
      resources: { requests: { storage: '1Gi' } },
    },
  };
  const claims = listOf(spec['volumes'])
    .filter((volume) => !claimTemplateNamesOf(manifest).includes(textOf(fieldAt(volume, 'name'))))
    .flatMap((volume) => textOf(fieldAt(volume, 'persistentVolumeClaim', 'claimName')) || [])
    .map((name) => ({ resource: persistentVolumeClaims, name, keys: [], content }));
  return [...referencesIn(spec), ...admissionReferencesIn(spec), ...claims];
}

/** Returns the volume of a claim that no provisioner serves. */
function volumeOf({ object }: Manifest, all: readonly Manifest[]): readonly Reference[] {
  const { volumeName, selector, storageClassName, accessModes, volumeMode, resources } = mapOf(
    fieldAt(object, 'spec'),
  );
  const isManual = (one: Manifest): boolean =>
    one.object.metadata.name === storageClassName &&
    fieldAt(one.object, 'provisioner') === 'kubernetes.io/no-provisioner';
  if (!volumeName && selector === undefined && storageClassName !== '' && !all.some(isManual)) return [];
  const { name: claim, namespace = 'default' } = object.metadata;
  const name = textOf(volumeName) || `${namespace}.${claim}`;
  const spec = {
    accessModes,
    ...(volumeMode !== undefined && { volumeMode }),
    storageClassName: storageClassOf(object),
    capacity: fieldAt(resources, 'requests'),
    claimRef: { namespace, name: claim },
    nfs: { server: placeholderValue, path: '/' },
  };
  return [{ resource: persistentVolumes, name, keys: [], content: { spec } }];
}

function claimTemplateNamesOf({ object }: Manifest): readonly string[] {
  return listOf(fieldAt(object, 'spec', 'volumeClaimTemplates')).map((one) =>
    textOf(fieldAt(one, 'metadata', 'name')),
  );
}

/** Reports whether a StatefulSet creates a claim, or whether a claim may bind to a volume that it does not name. */
export function isImplied(
  { resource, name }: Pick<Reference, 'resource' | 'name'>,
  referrer: Manifest,
  all: readonly Manifest[],
): boolean {
  if (resource === persistentVolumes)
    return (
      referrer.isStandIn !== true &&
      !fieldAt(referrer.object, 'spec', 'volumeName') &&
      all.some(
        (one) =>
          one.resource === resource &&
          one.isStandIn !== true &&
          storageClassOf(one.object) === storageClassOf(referrer.object),
      )
    );
  const creates = (set: Manifest): boolean =>
    claimTemplateNamesOf(set).some(
      (one) => name.replace(/\d+$/, '') === `${one}-${set.object.metadata.name}-`,
    );
  return resource === persistentVolumeClaims
    ? all.some((one) => namespaceOf(one) === namespaceOf(referrer) && creates(one))
    : name === 'kube-root-ca.crt';
}

/** Returns the objects without which the API server rejects the pods of a spec. */
function admissionReferencesIn({
  serviceAccountName,
  serviceAccount,
  runtimeClassName,
}: JsonMap): readonly Reference[] {
  const account = textOf(serviceAccountName ?? serviceAccount);
  return [
    { resource: serviceAccounts, name: account === 'default' ? '' : account, keys: [], content: {} },
    { resource: runtimeClasses, name: textOf(runtimeClassName), keys: [], content: { handler: 'runc' } },
  ].filter(({ name }) => name !== '');
}

/** Returns the values of all string fields. In a kind whose schema is unknown, any of them may be a name. */
export function stringsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  return (isMap(value) ? Object.values(value) : listOf(value)).flatMap(stringsIn);
}

/** Returns the Secrets and ConfigMaps without which the pods of a spec cannot start. */
export function referencesIn(value: unknown): readonly Reference[] {
  if (Array.isArray(value)) return value.flatMap(referencesIn);
  if (!isMap(value)) return [];
  return Object.entries(value).flatMap(([field, item]) => {
    const resource = referenceFields.get(field);
    if (resource === undefined || !isMap(item)) return referencesIn(item);
    const name = textOf(item['secretName'] ?? item['name']);
    const keys = [item, ...listOf(item['items'])].map((one) => textOf(mapOf(one)['key']));
    return item['optional'] === true || name === ''
      ? []
      : { resource, name, keys: keys.filter((key) => key !== '') };
  });
}

/** Reports whether a role allows creating the object, or a custom resource such as a Certificate names it. */
function couldCreate(manifest: Manifest, { resource, name }: Reference): boolean {
  return manifest.resource.isCustom === true
    ? !isGatewayObject(manifest.object) && stringsIn(manifest.object).includes(name)
    : roleAllows(manifest, 'create', resource.resource);
}

/** Reports whether an object is a role that allows a verb on a resource, given by its plural name. */
export function roleAllows(role: Manifest, verb: string, plural: string, group?: string): boolean {
  const allows = (rule: JsonMap, field: string, value: string): boolean =>
    listOf(rule[field]).some((one) => one === value || one === '*');
  return (
    role.resource.group === 'rbac.authorization.k8s.io' &&
    listOf(mapOf(role.object)['rules'])
      .map(mapOf)
      .filter((rule) => group === undefined || allows(rule, 'apiGroups', group))
      .some((rule) => allows(rule, 'verbs', verb) && allows(rule, 'resources', plural))
  );
}
