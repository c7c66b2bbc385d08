import { must } from '../../base/assert.ts';
import { mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { Resource } from '../meta/resource.ts';
import type { ApiObject } from '../types/meta.ts';
import { VersionSchema } from './version-schema.ts';

/**
 * Returns the schema of a kind for an apiVersion, compiling it on first use. Undefined if the version has
 * been removed.
 */
export type VersionSchemas = (apiVersion: string) => VersionSchema | undefined;

export function versionSchemasOf(group: string, kind: string, versions: readonly JsonMap[]): VersionSchemas {
  const cache = new Map<string, VersionSchema>();
  return (apiVersion) => {
    if (cache.has(apiVersion)) return cache.get(apiVersion);
    const version = versions.find(({ name }) => `${group}/${textOf(name)}` === apiVersion);
    if (version === undefined) return undefined;
    const schema = new VersionSchema(
      mapOf(mapOf(version['schema'])['openAPIV3Schema']),
      `${apiVersion}.${kind}`,
    );
    cache.set(apiVersion, schema);
    return schema;
  };
}

/**
 * Returns the conversions between the `served` and the `stored` version. Each version that an object passes
 * through prunes the fields that it does not define. Defaults come from the version in which the object was
 * stored, whose schema may have changed since.
 */
export function storedAs(
  schemas: VersionSchemas,
  served: string,
  stored: string,
): NonNullable<Resource['storedAs']> {
  const inVersion = (object: JsonMap, apiVersion: string): ApiObject =>
    (object['apiVersion'] === apiVersion
      ? object
      : { ...must(schemas(apiVersion)).prune(object), apiVersion }) as unknown as ApiObject;
  return {
    toStored: (object) => inVersion(object as unknown as JsonMap, stored),
    fromStored(object) {
      const schema = schemas(object.apiVersion) ?? must(schemas(served));
      const pruned = schema.prune(object as unknown as JsonMap);
      // Defaults that were added later must not make the object too large to read or delete.
      return inVersion(schema.applyDefaults(pruned) ?? pruned, served);
    },
  };
}
