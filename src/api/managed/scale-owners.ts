import type { JsonMap } from '../formats/json.ts';
import { fieldsOf, identityOf, sortEntries } from './entries.ts';
import type { ManagedFieldsEntry } from './entries.ts';
import { FieldSet } from './field-set.ts';

/**
 * Translates ownership of the replica count between an object and its `scale` subresource, where the same
 * field has different paths (managedfields.ScaleHandler).
 */

const scaleVersion = 'autoscaling/v1';
const inScale: JsonMap = { 'f:spec': { 'f:replicas': {} } };
const inScaleStep = ['f:spec', 'f:replicas'];

/** Returns the managedFields of an object's Scale. `path` is the path of the replica count in the object. */
export function ownersOfScale(
  entries: readonly ManagedFieldsEntry[],
  path: readonly string[],
): readonly ManagedFieldsEntry[] {
  const steps = stepsOf(path);
  return entries
    .filter((entry) => fieldsOf(entry).has(steps))
    .map((entry) => ({ ...entry, apiVersion: scaleVersion, fieldsV1: inScale }));
}

/** Returns the managedFields of an object after a write to its Scale, whose resulting entries are `scale`. */
export function ownersAfterScale(
  entries: readonly ManagedFieldsEntry[],
  scale: readonly ManagedFieldsEntry[],
  path: readonly string[],
  apiVersion: string,
): readonly ManagedFieldsEntry[] {
  const steps = stepsOf(path);
  const replicas = new FieldSet();
  replicas.insert(steps);
  const owners = new Map(scale.map((entry) => [identityOf(entry), entry]));
  const result: ManagedFieldsEntry[] = [];
  for (const entry of entries) {
    const fields = fieldsOf(entry);
    if (!fields.has(steps) || owners.delete(identityOf({ ...entry, apiVersion: scaleVersion }))) {
      result.push(entry);
      continue;
    }
    const rest = fields.difference(replicas);
    if (!rest.isEmpty) result.push({ ...entry, fieldsV1: rest.toFieldsV1() });
  }
  // As in kube-apiserver, a new owner is recorded without a time.
  for (const { time: _, ...entry } of owners.values()) {
    if (fieldsOf(entry).has(inScaleStep))
      result.push({ ...entry, apiVersion, fieldsV1: replicas.toFieldsV1() });
  }
  return sortEntries(result);
}

function stepsOf(path: readonly string[]): readonly string[] {
  return path.map((name) => `f:${name}`);
}
