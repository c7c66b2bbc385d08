/**
 * Applies patches to the objects that they name by kind, name and namespace, with the rules of merge.ts.
 *
 * Invariant: patches apply in order, each to the result of the earlier ones. One that matches no object is an
 * error.
 */

import { mapOf, textOf } from '../../src/api/formats/json.ts';
import type { YamlPath } from '../../src/api/yaml/node.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { childOf, merge, withKeys, withoutKeys, type Located, type MergeLog } from './merge.ts';
import type { SourceObject } from './rendering.ts';

/** `namespace` applies to an object that has none. */
export function objectIdOf(object: unknown, namespace?: string) {
  const { kind, metadata } = mapOf(object);
  const { name, namespace: own } = mapOf(metadata);
  return { kind: textOf(kind), name: textOf(name), namespace: textOf(own) || namespace };
}

/** A patch without a namespace matches any, unless it has an `apiVersion` and so may be a new object. */
export function isPatchOf(patch: unknown, object: unknown, fileNamespace?: string): boolean {
  const [wanted, found] = [objectIdOf(patch), objectIdOf(object)];
  if (wanted.kind !== found.kind || wanted.name !== found.name) return false;
  if (wanted.namespace !== undefined)
    return wanted.namespace === (found.namespace ?? fileNamespace ?? 'default');
  return !('apiVersion' in mapOf(patch)) || (found.namespace ?? 'default') === 'default';
}

/** Returns undefined if the patch removes the object. */
export function patchedObject<L>(
  object: Located<L>,
  patch: Located<L>,
  log: MergeLog<L>,
): Located<L> | undefined {
  const { kind, name } = objectIdOf(object.value);
  const directive = mapOf(patch.value)['$patch'];
  if (directive === 'delete') return void log.change(patch.locate([]), `removes ${kind} ${name}`);
  const metadata = withoutKeys(childOf(patch, 'metadata'), ['namespace']);
  return merge(
    object,
    directive === undefined ? withKeys(patch, { metadata }) : patch,
    `${kind} ${name}`,
    log,
  );
}

/** Applies the `patches` of a file. `locate` returns the file and line of a field of the reference. */
export function withPatches(
  objects: readonly SourceObject[],
  { patches = [], namespace }: { readonly patches?: readonly object[]; readonly namespace?: string },
  locate: (path: YamlPath) => string,
): Result<readonly SourceObject[], string> {
  const errors: string[] = [];
  const log: MergeLog<string> = {
    change: () => {},
    error: (at, message) => errors.push(`${at}: ${message}`),
  };
  let result = objects;
  for (const [i, value] of patches.entries()) {
    const patch = { value, locate: (path: YamlPath) => locate(['patches', i, ...path]) };
    if (!result.some(({ object }) => isPatchOf(value, object, namespace)))
      log.error(
        patch.locate([]),
        'the patch matches no object of the file; check its kind and metadata.name',
      );
    result = result.flatMap((one) => {
      if (!isPatchOf(value, one.object, namespace)) return one;
      const patched = patchedObject({ value: one.object, locate: one.locate }, patch, log);
      return patched
        ? { ...one, object: patched.value as SourceObject['object'], locate: patched.locate }
        : [];
    });
  }
  return errors[0] === undefined ? ok(result) : err(errors[0]);
}
