/** Guesses other valid values for the fields of a custom resource's `spec`. */

import { isMap, listOf, mapOf, textOf, type JsonMap } from '../../src/api/formats/json.ts';
import { validateObject } from '../../src/api/manifests/manifest-check.ts';
import { applyMergePatch } from '../../src/api/patch/merge-patch.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import { finish } from '../../src/base/sliced.ts';
import type { Manifest } from '../manifests/manifest.ts';
import { specOf } from '../manifests/workloads.ts';

interface Field {
  readonly path: readonly string[];
  /** Undefined if only the schema has the field. */
  readonly value: unknown;
  readonly schema: JsonMap;
}

/** Each edit is a change of its own, which lengthens every run. */
export const editsMax = 4;
/** Keys that identify something else, which another value would not find. */
const referenceKey =
  /(name|namespace|ref|secret|key|class|kind|group|apiversion|selector|url|host|address|endpoint|path)s?$/i;
/** Keys that decide whether and when the controller acts, or what it retains. */
const lifecycleKey =
  /pause|suspend|dryrun|schedule|cron|interval|every|period|ttl|deadline|timeout|delet|retain|retention|reclaim/i;
/** Keys whose change usually takes several steps, such as a restart. They are edited first. */
const rolloutKey = /conf|setting|image|version|storage/i;
/** A quantity, a version, or an image with a version as its tag. */
const numberedText = /^([\w./-]+:)?v?\d[\d.]*[a-zA-Z-]*$/;

/** Returns merge patches that are valid in their order, and the fields that neither they nor `scaled` change. */
export function guessEdits(
  manifest: Manifest,
  manifests: readonly Manifest[],
  scaled: string | undefined,
): { readonly patches: readonly JsonMap[]; readonly untouched: readonly string[] } {
  let current = manifest.resource.strategy.applyDefaults(manifest.object as ApiObject);
  const names = new Set<unknown>(
    manifests.filter((one) => one !== manifest).map(({ object }) => object.metadata.name),
  );
  const rankOf = ({ path }: Field): number => (path.some((key) => rolloutKey.test(key)) ? 0 : 1);
  const fields = leavesOf({
    path: ['spec'],
    value: mapOf(current)['spec'] ?? {},
    schema: specSchemaOf(manifest, manifests),
  })
    .filter(({ path }) => path[1] !== scaled)
    .toSorted((a, b) => rankOf(a) - rankOf(b));
  const patches: JsonMap[] = [];
  const untouched: string[] = [];
  for (const field of fields) {
    const values = patches.length < editsMax && !names.has(field.value) ? otherValues(field) : [];
    const patch = values
      .map((value) => mapOf(field.path.reduceRight((inner, key) => ({ [key]: inner }), value)))
      .find((one) => isValidUpdate(patched(current, one), current, manifest));
    if (patch === undefined) untouched.push(field.path.join('.'));
    else {
      patches.push(patch);
      current = patched(current, patch);
    }
  }
  return { patches, untouched };
}

function specSchemaOf({ resource }: Manifest, manifests: readonly Manifest[]): JsonMap {
  const definition = manifests.find(
    ({ object }) =>
      object.kind === 'CustomResourceDefinition' &&
      object.metadata.name === `${resource.resource}.${resource.group}`,
  );
  const version = listOf(definition && specOf(definition)['versions'])
    .map(mapOf)
    .find(({ name }) => name === resource.version);
  return ['schema', 'openAPIV3Schema', 'properties', 'spec'].reduce(
    (map, key) => mapOf(map[key]),
    mapOf(version),
  );
}

/** Lists and immutable maps count as one field. */
function leavesOf(field: Field): readonly Field[] {
  const { path, value, schema } = field;
  if (!isMap(value) || isImmutable(schema)) return [field];
  const properties = mapOf(schema['properties']);
  return Object.keys({ ...value, ...properties }).flatMap((key) =>
    leavesOf({
      path: [...path, key],
      value: value[key],
      schema: mapOf(properties[key] ?? schema['additionalProperties']),
    }),
  );
}

function isImmutable({ description }: JsonMap): boolean {
  return /immutable|can ?not be (changed|updated|modified)/i.test(textOf(description));
}

function otherValues({ path, value, schema }: Field): readonly unknown[] {
  if (value === undefined || isImmutable(schema)) return [];
  if (path.some((key) => referenceKey.test(key) || lifecycleKey.test(key))) return [];
  // A larger request may exceed its limit.
  if (path.at(-2) === 'requests' && path.at(-1) !== 'storage') return [];
  if (schema['enum'] !== undefined) return listOf(schema['enum']).filter((one) => one !== value);
  if (typeof value === 'boolean') return [!value];
  if (typeof value === 'number') return [value + 1, value - 1];
  if (typeof value !== 'string' || schema['format'] !== undefined) return [];
  if (numberedText.test(value)) return [value.replace(/\d+(?=\D*$)/, (digits) => `${Number(digits) + 1}`)];
  // An empty line keeps a configuration file valid, whatever its syntax.
  if (/[\n={]|: /.test(value)) return [`${value}\n`];
  return /^[\w -]+$/.test(value) && path.at(-1) !== 'image' ? [`${value}2`] : [];
}

function patched(object: ApiObject, patch: JsonMap): ApiObject {
  return applyMergePatch(object, patch) as ApiObject;
}

function isValidUpdate(object: ApiObject, old: ApiObject, { resource }: Manifest): boolean {
  if (validateObject(object, resource) !== undefined) return false;
  const errors = resource.strategy.validateRules?.([], object, old);
  return errors === undefined || finish(errors).length === 0;
}
