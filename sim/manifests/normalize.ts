import { isMap, type JsonMap } from '../../src/api/formats/json.ts';
import type { Resource } from '../../src/api/meta/resource.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';

/** Metadata that `kubectl get -o yaml` prints, and that describes the object in another cluster. */
const serverMetadata = new Set([
  'uid',
  'resourceVersion',
  'creationTimestamp',
  'generation',
  'managedFields',
  'selfLink',
]);

/** Maps of strings, in which the API server reads null as an empty string. */
const stringMaps = new Set(['labels', 'annotations', 'matchLabels', 'nodeSelector', 'data', 'stringData']);

/**
 * Returns the object as the API server reads it in a create request, so that it is also valid for server-side
 * apply. `namespace` applies if the object has none.
 */
export function normalize(
  object: NewObject<ApiObject>,
  resource: Resource,
  namespace: string | undefined,
): NewObject<ApiObject> {
  const { namespace: own, ...given } = withoutNulls(object.metadata, '') as JsonMap;
  const metadata = Object.fromEntries(Object.entries(given).filter(([key]) => !serverMetadata.has(key)));
  const effective = own === undefined || own === '' ? namespace : own;
  if (resource.namespaced && effective !== undefined) metadata['namespace'] = effective;
  // In a custom resource, the schema decides whether null is a value.
  const content = resource.isCustom === true ? object : (withoutNulls(object, '') as JsonMap);
  return { ...content, metadata } as NewObject<ApiObject>;
}

function withoutNulls(value: unknown, field: string): unknown {
  if (Array.isArray(value)) return value.map((item) => withoutNulls(item, ''));
  if (!isMap(value)) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, item]) => {
      if (item !== null) return [[key, withoutNulls(item, key)]];
      return stringMaps.has(field) ? [[key, '']] : [];
    }),
  );
}
