/** The rules by which `sim test` and `bench` read what `kubectl get` prints. */

import { isMap, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { apiVersionOf, splitGroupVersion, type Resource } from '../../../src/api/meta/resource.ts';
import { builtinResources } from '../../../src/api/meta/resources.ts';
import type { Located } from './documents.ts';

/** Returns the object of an event of `--output-watch-events`, or else the value itself. */
export function unwrapEvent(value: unknown): { readonly object: JsonMap; readonly event: string } {
  const { kind, type, object } = mapOf(value);
  return kind === undefined && isMap(object)
    ? { object, event: textOf(type) }
    : { object: mapOf(value), event: '' };
}

/** Keeps the newest version of each object that has a UID, in the place of its first version. */
export function newestVersions<T extends { readonly object: object }>(items: Iterable<T>): T[] {
  const newest = new Map<unknown, T>();
  const versionOf = (item?: T): number => Number(mapOf(mapOf(item?.object)['metadata'])['resourceVersion']);
  for (const item of items) {
    const { kind, metadata } = mapOf(item.object);
    const { uid, namespace, name } = mapOf(metadata);
    // The name is part of the key, because objects that were copied or anonymized may share a UID.
    const key = uid ? JSON.stringify([kind, namespace, name, uid]) : item;
    const isOutdated = versionOf(item) < versionOf(newest.get(key));
    if (!isOutdated) newest.set(key, item);
  }
  return [...newest.values()];
}

/** Returns the built-in resource of an object, whose API version may be missing, older or newer. */
export function builtinResourceOf({ apiVersion, kind }: JsonMap): Resource | undefined {
  const { group } = splitGroupVersion(textOf(apiVersion));
  const found = builtinResources.filter(
    (one) => one.kind === kind && (one.group === group || !group.includes('.')),
  );
  return found.find((one) => apiVersionOf(one) === apiVersion) ?? found[0];
}

/** The items of a list from the API server have no kind, so they wait for the end of the list. */
export function* withKinds(items: Iterable<Located>): Generator<Located> {
  const waiting: Located[] = [];
  const release = (listKind = ''): readonly Located[] =>
    waiting.splice(0).map(({ value, line }) => {
      const { spec, status } = mapOf(value);
      const guessed = mapOf(spec)['containers'] ? 'Pod' : mapOf(status)['allocatable'] && 'Node';
      return { value: { ...mapOf(value), kind: /^(.+)List$/.exec(listKind)?.[1] ?? guessed }, line };
    });
  for (const item of items) {
    const { kind, object } = mapOf(item.value);
    if (kind || object) yield* [...release(textOf(kind)), item];
    else waiting.push(item);
  }
  yield* release();
}
