import { must } from '../../base/assert.ts';
import { mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { Resource } from '../meta/resource.ts';
import type { ApiObject } from '../types/meta.ts';
import { Form } from './version-schema.ts';

/**
 * Returns the schema of a kind for an apiVersion, compiling it on first use. Undefined if the version has
 * been removed.
 */
export type Forms = (apiVersion: string) => Form | undefined;

export function formsOf(group: string, kind: string, versions: readonly JsonMap[]): Forms {
  const made = new Map<string, Form>();
  return (apiVersion) => {
    if (made.has(apiVersion)) return made.get(apiVersion);
    const version = versions.find(({ name }) => `${group}/${textOf(name)}` === apiVersion);
    if (version === undefined) return undefined;
    const form = new Form(mapOf(mapOf(version['schema'])['openAPIV3Schema']), `${apiVersion}.${kind}`);
    made.set(apiVersion, form);
    return form;
  };
}

/**
 * Returns the conversions between the `served` and the `stored` version. Each version that an object passes
 * through prunes the fields that it does not define. Defaults come from the version in which the object was
 * stored, whose schema may have changed since.
 */
export function storedAs(forms: Forms, seen: string, stored: string): NonNullable<Resource['storedAs']> {
  const inVersion = (object: JsonMap, apiVersion: string): ApiObject =>
    (object['apiVersion'] === apiVersion
      ? object
      : { ...must(forms(apiVersion)).pruned(object), apiVersion }) as unknown as ApiObject;
  return {
    toStored: (object) => inVersion(object as unknown as JsonMap, stored),
    fromStored(object) {
      const form = forms(object.apiVersion) ?? must(forms(seen));
      const pruned = form.pruned(object as unknown as JsonMap);
      // Defaults that were added later must not make the object too large to read or delete.
      return inVersion(form.defaulted(pruned) ?? pruned, seen);
    },
  };
}
