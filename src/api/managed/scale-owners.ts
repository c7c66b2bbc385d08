import type { JsonMap } from '../formats/json.ts';
import { fieldsOf, identityOf, sorted } from './entries.ts';
import type { ManagedFieldsEntry } from './entries.ts';
import { FieldSet } from './field-set.ts';

/**
 * Who owns the number of replicas, seen from the subresource `scale` and from the object: one field under two names
 * (managedfields.ScaleHandler).
 */

const scaleVersion = 'autoscaling/v1';
const inScale: JsonMap = { 'f:spec': { 'f:replicas': {} } };
const inScaleStep = ['f:spec', 'f:replicas'];

/** The entries of an object's scale; `path` leads to the number in the object. */
export function ownersOfScale(
  entries: readonly ManagedFieldsEntry[],
  path: readonly string[],
): readonly ManagedFieldsEntry[] {
  const steps = stepsOf(path);
  return entries
    .filter((entry) => fieldsOf(entry).has(steps))
    .map((entry) => ({ ...entry, apiVersion: scaleVersion, fieldsV1: inScale }));
}

/** The object's entries after its scale was written, which left `scale`. */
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
  // Whoever is new here comes without the time of his write, as on the real server.
  for (const { time: _, ...entry } of owners.values()) {
    if (fieldsOf(entry).has(inScaleStep))
      result.push({ ...entry, apiVersion, fieldsV1: replicas.toFieldsV1() });
  }
  return sorted(result);
}

function stepsOf(path: readonly string[]): readonly string[] {
  return path.map((name) => `f:${name}`);
}
