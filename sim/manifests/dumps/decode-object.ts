import { isMap, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { apiVersionOf, type Resource } from '../../../src/api/meta/resource.ts';
import { canonicalize, findSchemaMismatch } from '../../../src/api/schema/canonical.ts';
import { typeName } from '../../../src/api/schema/schema.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';

const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';
/** The number of values in one object that are repaired. Each takes a pass over the object. */
const repairsMax = 200;

/** Returns a copy without the fields that no scheduler reads, and that are large or may be confidential. */
export function withoutPrivateFields(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutPrivateFields);
  if (!isMap(value)) return value;
  const copy: Record<string, unknown> = {};
  for (const key in value) {
    const item = value[key];
    // `env` is also a common label.
    const isPrivate = Array.isArray(item)
      ? ['env', 'envFrom', 'managedFields'].includes(key)
      : key === lastApplied;
    if (!isPrivate && key !== '__proto__') copy[key] = withoutPrivateFields(item);
  }
  return copy;
}

/**
 * Returns the object as an API server stores it, with its defaults, and the paths of the fields that the schema
 * lacks. Values that lost or gained quotes, such as the label `version: 2`, are repaired in place.
 */
export function decodeObject(
  given: JsonMap,
  resource: Resource,
): Result<{ readonly object: ApiObject; readonly unknownFields: readonly string[] }, string> {
  const { group, version, kind, namespaced, strategy } = resource;
  const type = typeName(group, version, kind);
  const { namespace, ...metadata } = mapOf(given['metadata']);
  const value = {
    ...given,
    apiVersion: apiVersionOf(resource),
    metadata: { ...metadata, ...(namespaced && { namespace: namespace || 'default' }) },
  };
  for (const field of kind === 'PodDisruptionBudget' ? ['minAvailable', 'maxUnavailable'] : []) {
    // The schema allows any string here, and controllers would read "2" as a percentage.
    const amount = mapOf(given['spec'])[field];
    if (typeof amount !== 'string') continue;
    if (!/^\d+%$|^(0|[1-9]\d*)$/.test(amount)) return err(`spec.${field} must be an integer or a percentage`);
    repair(value, ['spec', field]);
  }
  const repaired = new Set<string>();
  for (;;) {
    const canonical = canonicalize(value, type);
    if (canonical.ok) {
      let object = strategy.applyDefaults(canonical.value.value as unknown as ApiObject);
      // The canonical form has whole seconds, but a generated trace may submit many pods in one.
      const created = textOf(mapOf(value.metadata)['creationTimestamp']);
      if (created.includes('.'))
        object = { ...object, metadata: { ...object.metadata, creationTimestamp: created } };
      return ok({ object, unknownFields: canonical.value.unknownFields });
    }
    const { path } = findSchemaMismatch(value, type)!;
    const field = path.join('.');
    if (repaired.size === repairsMax || repaired.has(field)) return err(`${field} has an invalid value`);
    repair(value, path);
    repaired.add(field);
  }
}

function repair(parent: Record<string, unknown>, [key = '', ...rest]: readonly (string | number)[]): void {
  const value = parent[key];
  if (rest.length > 0) return repair(value as Record<string, unknown>, rest);
  if (typeof value === 'number' || typeof value === 'boolean') parent[key] = String(value);
  // Python writes a time with a space, and may leave out its zone or the colon in it.
  if (typeof value === 'string')
    parent[key] = value
      .replace(/^([\d-]{10}) /, '$1T')
      .replace(/T[\d:.]+$/, '$&Z')
      .replace(/(:[\d.]+) ?([+-]\d\d)(\d\d)$/, '$1$2:$3');
  if (typeof value === 'string' && /^(0|-?[1-9]\d*|true|false)$/.test(value)) parent[key] = JSON.parse(value);
}
