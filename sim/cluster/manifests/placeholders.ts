/**
 * Stands in for the Secrets and ConfigMaps that an application creates itself, for example in a Helm hook. No
 * container runs the application's code, so the pods that need them would never start.
 */

import { isMap, listOf, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { configMaps } from '../../../src/api/kinds/configmaps.ts';
import { secrets } from '../../../src/api/kinds/secrets.ts';
import type { Resource } from '../../../src/api/meta/resource.ts';
import { identityOf, namespaceOf, type Manifest } from './manifest.ts';
import { podTemplateOf } from './pod-templates.ts';

export const placeholderValue = 'placeholder';

interface Reference {
  readonly resource: Resource;
  readonly name: string;
  readonly keys: readonly string[];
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

/**
 * Returns an object for each one that the pods of `added` need and that `all` does not define, but could create.
 * Any other missing object is a mistake that would also stop the pods on a real cluster.
 */
export function placeholdersFor(added: readonly Manifest[], all: readonly Manifest[]): readonly Manifest[] {
  const defined = new Set(all.map(identityOf));
  const placeholders = new Map<string, Manifest>();
  for (const manifest of added) {
    for (const reference of referencesIn(podTemplateOf(manifest)?.['spec'])) {
      const { resource, name, keys } = reference;
      const metadata = { name, namespace: namespaceOf(manifest) ?? 'default' };
      const object = { apiVersion: 'v1', kind: resource.kind, metadata };
      const identity = identityOf({ object, resource });
      if (defined.has(identity) || name === 'kube-root-ca.crt') continue;
      const earlier = placeholders.get(identity);
      if (earlier === undefined && !all.some((one) => couldCreate(one, reference))) continue;
      const field = resource === secrets ? 'stringData' : 'data';
      const data = {
        ...mapOf(mapOf(earlier?.object)[field]),
        ...Object.fromEntries(keys.map((key) => [key, placeholderValue])),
      };
      const location = earlier?.location ?? manifest.location;
      placeholders.set(identity, { object: { ...object, [field]: data }, resource, location });
    }
  }
  return [...placeholders.values()];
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
function couldCreate({ object, resource }: Manifest, wanted: Reference): boolean {
  if (resource.isCustom === true) return JSON.stringify(object).includes(JSON.stringify(wanted.name));
  const allows = (rule: JsonMap, field: string, value: string): boolean =>
    listOf(rule[field]).some((one) => one === value || one === '*');
  return (
    resource.group === 'rbac.authorization.k8s.io' &&
    listOf(mapOf(object)['rules'])
      .map(mapOf)
      .some((rule) => allows(rule, 'verbs', 'create') && allows(rule, 'resources', wanted.resource.resource))
  );
}
