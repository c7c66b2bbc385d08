/** sim/application/remedies patches a copy of the user's objects, and tests the copy. */

import { equalJson, isMap, listOf, mapOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { fieldAt } from '../../manifests/fields.ts';
import type { RawObject } from '../../manifests/object-catalog.ts';
import type { Culprit } from '../../cluster/service-report.ts';

/** A part of an object that may be modified. */
export type Fields = Record<string, unknown>;

/** `before` is undefined for a new object. */
export interface Change {
  readonly before: JsonMap | undefined;
  readonly after: JsonMap;
}

/** A modifiable copy of the objects as the user wrote them, or as their tool rendered them. */
export class Draft {
  readonly #inputs: { readonly before: JsonMap | undefined; readonly after: Fields }[][];
  readonly #namespace: string | undefined;

  /** `inputs` has the objects of each path. `namespace` applies to those that have none. */
  constructor(inputs: readonly (readonly object[])[], namespace: string | undefined) {
    this.#inputs = inputs.map((objects) =>
      objects.map((one) => ({ before: mapOf(one), after: copyOf(one) as Fields })),
    );
    this.#namespace = namespace;
  }

  /** Without `namespace`, it returns the objects of all namespaces. */
  list(kind: string, namespace?: string): readonly Fields[] {
    return this.#inputs
      .flat()
      .map(({ after }) => after)
      .filter(
        (one) =>
          one['kind'] === kind &&
          (namespace === undefined || (this.#namespaceOf(one) ?? 'default') === namespace),
      );
  }

  find({ kind, namespace, name }: Culprit): Fields | undefined {
    return this.list(kind, namespace).find((one) => mapOf(one['metadata'])['name'] === name);
  }

  add(object: Fields): void {
    this.#inputs.at(-1)!.push({ before: undefined, after: copyOf(object) as Fields });
  }

  changes(): readonly Change[] {
    return this.#inputs.flat().filter(({ before, after }) => !equalJson(before, after));
  }

  /** Returns a List for each path, so that a scenario installs the objects in the same order as the user's. */
  items(): readonly RawObject[] {
    return this.#inputs.map((objects) => ({
      apiVersion: 'v1',
      kind: 'List',
      metadata: {},
      items: objects.map(({ after }) => {
        const namespace = this.#namespaceOf(after);
        return namespace === undefined
          ? after
          : { ...after, metadata: { ...mapOf(after['metadata']), namespace } };
      }),
    }));
  }

  #namespaceOf(object: Fields): unknown {
    return mapOf(object['metadata'])['namespace'] || this.#namespace;
  }
}

/** Unlike `structuredClone`, this separates the values that YAML aliases share. */
export function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf);
  return isMap(value)
    ? Object.fromEntries(Object.entries(value).map(([key, item]) => [key, copyOf(item)]))
    : value;
}

/** Returns the map at a path, and creates it if it is missing. */
export function open(fields: Fields, ...path: readonly string[]): Fields {
  return path.reduce((parent, key) => (parent[key] ??= {}) as Fields, fields);
}

export function itemsAt(fields: unknown, ...path: readonly string[]): readonly Fields[] {
  return listOf(fieldAt(fields, ...path)) as readonly Fields[];
}

export function append(fields: Fields, key: string, item: Fields): void {
  const items = itemsAt(fields, key);
  if (!items.some((one) => equalJson(one, item))) fields[key] = [...items, item];
}
