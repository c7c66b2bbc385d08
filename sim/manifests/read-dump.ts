/** Reads the output of `kubectl get` as manifests, with the reader that `bench` uses. */

import { mapOf, textOf } from '../../src/api/formats/json.ts';
import { manifestsIn, type LocatedObject } from '../../src/api/manifests/manifest.ts';
import { apiVersionOf } from '../../src/api/meta/resource.ts';
import { findSchemaMismatch } from '../../src/api/schema/canonical.ts';
import { UserError } from '../../src/base/user-error.ts';
import { withoutLogs } from './dumps/container-logs.ts';
import { jsonObjects, yamlObjects, type Located } from './dumps/documents.ts';
import { builtinResourceOf, newestVersions, unwrapEvent, withKinds } from './dumps/items.ts';
import { isExported } from './cluster-export.ts';

/** @throws UserError if the syntax is invalid */
export function valuesIn(text: string, file: string): Iterable<Located> {
  const source = { name: file, lengthMax: Infinity };
  const lists = [...withoutLogs([text], file)].join('');
  return /^\s*[{[]/.test(lists) ? jsonObjects([lists], source) : yamlObjects(lists.split(/\r?\n/), source);
}

/** Parses the forms that are not manifests, such as a watch or a PodList. Returns undefined for any other text. */
export function parseDump(text: string, file: string): readonly LocatedObject[] | undefined {
  const objects: (LocatedObject & { readonly event: string })[] = [];
  try {
    for (const { value, line } of withKinds(valuesIn(text, file))) {
      const { object, event } = unwrapEvent(value);
      if (event === 'BOOKMARK' || textOf(object['kind']).endsWith('List')) continue;
      const resource = builtinResourceOf(object);
      const found = manifestsIn({ apiVersion: resource && apiVersionOf(resource), ...object }, file);
      if (!found.ok || !isExported(found.value[0]!.object)) return undefined;
      objects.push({ object: found.value[0]!.object, event, locate: () => `${file}:${line}` });
    }
  } catch (error) {
    if (error instanceof UserError) return undefined;
    throw error;
  }
  if (objects.length === 0 && !/"?kind"?: *"?\w+List/.test(text)) return undefined;
  return newestVersions(objects).flatMap(({ event, ...located }) => (event === 'DELETED' ? [] : located));
}

/** Removes, in place, the fields of an exported object that another version of Kubernetes wrote. */
export function dropUnknownFields({ object }: LocatedObject, notice: (text: string) => void): void {
  const resource = isExported(object) ? builtinResourceOf(mapOf(object)) : undefined;
  if (resource === undefined || apiVersionOf(resource) !== object.apiVersion) return;
  for (;;) {
    const { path = [], isUnknownField } =
      findSchemaMismatch(object, `${object.apiVersion}.${object.kind}`) ?? {};
    if (isUnknownField !== true) return;
    const parent = path
      .slice(0, -1)
      .reduce<object>((value, step) => Reflect.get(value, step) as object, object);
    Reflect.deleteProperty(parent, path.at(-1)!);
    const field = path.filter((step) => typeof step === 'string').join('.');
    notice(`exported objects lose ${object.kind} ${field}, because Kubernetes 1.36 does not have that field`);
  }
}
