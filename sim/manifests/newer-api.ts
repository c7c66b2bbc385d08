/** Recognizes what later versions of Kubernetes have added, so that it is not mistaken for a misspelling. */

import { isMap } from '../../src/api/formats/json.ts';
import { errorIn } from '../../src/api/manifests/manifest-check.ts';
import type { ManifestError } from '../../src/api/manifests/manifest.ts';
import { isKnownType, structNamed } from '../../src/api/schema/library.ts';
import type { FieldType } from '../../src/api/schema/schema.ts';
import type { YamlPath } from '../../src/api/yaml/node.ts';
import { suggestion } from '../../src/base/nearest.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { text } from './generated/newer-api.ts';
import type { Manifest } from './manifest.ts';

type Given = Manifest['object'];
/** The fields of a struct, the values of an enum, or null for any value. A list has the shape of its items. */
type Shape = { readonly [field: string]: Shape } | string[] | null;

/** The keys are `KIND`, `TYPE:field` and `TYPE=value`. `KIND?` is not new, but disabled by default. */
const additions = new Map(
  [...text.matchAll(/^(\S+) (\d+) (.+)$/gm)].map(([, key, minor, shape]) => [
    key!,
    { minor: Number(minor), shape: JSON.parse(shape!) as Shape },
  ]),
);

export const simulatedVersion = 'v1.36.0';
export const kubeVersionPattern = '^v?1\\.\\d+(\\.\\d+([-+][\\w.+-]+)?)?$';
export const minorOf = (version: string | undefined): number => Number(version?.split('.')[1] ?? Infinity);

/** Returns the added kinds that a version serves by default. */
export function newerKinds(version: string): readonly Pick<Given, 'apiVersion' | 'kind'>[] {
  return [...additions].flatMap(([key, { minor }]) => {
    const [, apiVersion, kind = ''] = /^(.*v\d+)\.(\w+)$/.exec(key) ?? [];
    return apiVersion === undefined || minor > minorOf(version) ? [] : { apiVersion, kind };
  });
}

export function isOptionalKind({ apiVersion, kind }: Given): boolean {
  return additions.has(`${apiVersion}.${kind}?`);
}

/**
 * Removes the newer fields, and each struct that has a newer enum value. An object of a newer kind becomes
 * undefined. `fields` and `values` have a clause for each. It rejects what the cluster's `version` lacks.
 */
export function withoutNewerApi(
  object: Given,
  version: string | undefined,
): Result<{ object: Given | undefined; fields: string[]; values: string[] }, ManifestError> {
  const removed = { fields: [] as string[], values: [] as string[] };
  let error: ManifestError | undefined;
  const isNewer = (key: string, value: unknown, path: YamlPath, list = removed.fields): boolean => {
    const found = additions.get(key);
    if (found === undefined) return false;
    const subject = list === removed.values ? `${path.join('.')}: ${String(value)}` : path.join('.');
    const clause = `${subject || `this kind in ${object.apiVersion}`} needs Kubernetes 1.${found.minor}`;
    if (found.minor > minorOf(version))
      error ??= errorIn(object, path, `${clause}, not ${version}; remove it`);
    for (const [at, why] of mismatches(value, found.shape, path)) error ??= errorIn(object, at, why);
    list.push(clause);
    return true;
  };
  const strip = (value: unknown, type: FieldType | undefined, path: YamlPath): unknown => {
    if (type?.kind === 'list' && Array.isArray(value)) {
      const items = value.map((item, i) => strip(item, type.element, [...path, i]));
      return items.filter((item) => item !== undefined);
    }
    if (!isMap(value) || (type?.kind !== 'struct' && type?.kind !== 'map')) return value;
    const kept: [string, unknown][] = [];
    for (const [key, item] of Object.entries(value)) {
      const at = [...path, key];
      const inner = type.kind === 'map' ? type.element : type.struct.byName.get(key)?.type;
      if (isNewer(type.kind === 'map' ? `${type.keyName}=${key}` : `${type.name}:${key}`, item, at)) continue;
      const isEnum = inner?.kind === 'scalar' && inner.closed === true && typeof item === 'string';
      if (isEnum && isNewer(`${inner.name}=${item}`, item, at, removed.values)) return undefined;
      kept.push([key, strip(item, inner, at)]);
    }
    return Object.fromEntries(kept.filter(([, item]) => item !== undefined));
  };
  const { apiVersion, kind, ...content } = object;
  const name = `${apiVersion}.${kind}`;
  const root = isKnownType(name) ? ({ kind: 'struct', name, struct: structNamed(name) } as const) : undefined;
  const stripped = isNewer(name, content, []) ? undefined : (strip(object, root, []) as Given);
  const isSame = removed.fields.length + removed.values.length === 0;
  return error === undefined ? ok({ object: isSame ? object : stripped, ...removed }) : err(error);
}

function* mismatches(value: unknown, shape: Shape, path: YamlPath): Iterable<[YamlPath, string]> {
  if (shape === null || value === null) return;
  if (Array.isArray(value))
    for (const [i, item] of value.entries()) yield* mismatches(item, shape, [...path, i]);
  else if (Array.isArray(shape)) {
    if (!shape.includes(value as string))
      yield [path, `${path.join('.')} is invalid; write ${shape.join(' or ')}`];
  } else if (!isMap(value)) yield [path, `${path.join('.')} is invalid; write a map`];
  else
    for (const [key, item] of Object.entries(value)) {
      const at = [...path, key];
      if (Object.hasOwn(shape, key)) yield* mismatches(item, shape[key]!, at);
      else yield [at, `unknown field ${at.join('.')}; correct it${suggestion(key, Object.keys(shape))}`];
    }
}
