import { must } from '../../base/assert.ts';
import { mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { Resource } from '../meta/resource.ts';
import type { ApiObject } from '../types/meta.ts';
import { Form } from './form.ts';

/** The forms of a kind's versions by their apiVersion, each made when it is first asked for; undefined for one that is gone. */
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
 * Objects that are `seen` in one version and `stored` in another. Each version that an object passes takes away what it does not know;
 * defaults come from the one in which it is read from the store, whose schema may have changed since.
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
      // Defaults that came later must not keep it from being read and deleted.
      return inVersion(form.defaulted(pruned) ?? pruned, seen);
    },
  };
}
