import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import type { JsonMap } from '../formats/json.ts';
import type { Struct } from '../schema/schema.ts';
import { compareObjects, fieldSetOf, withNamedFields } from './comparison.ts';
import { FieldSet } from './field-set.ts';
import { mergeObjects, removeFields } from './typed-merge.ts';
import { onlyVersion } from './versions.ts';
import type { InVersion, Versioned } from './versions.ts';
import { endSlice } from '../../base/sliced.ts';
import type { Sliced } from '../../base/sliced.ts';

/** The fields that a manager owns, with the API version that their paths refer to. */
export interface Owned {
  readonly apiVersion: string;
  readonly fields: FieldSet;
}

/** Keyed by manager identity: name, operation, version and subresource. */
export type Managers = ReadonlyMap<string, Owned>;

/** For each other manager, the fields that it owns and that the apply would change. */
export type Conflicts = ReadonlyMap<string, FieldSet>;

export interface Applied {
  readonly object: JsonMap;
  readonly managers: Managers;
}

/** Fields that no manager owns, because the server sets them. */
export const unownedFields: FieldSet = setOf(
  ['f:apiVersion'],
  ['f:kind'],
  ['f:metadata', 'f:name'],
  ['f:metadata', 'f:namespace'],
  ['f:metadata', 'f:creationTimestamp'],
  ['f:metadata', 'f:selfLink'],
  ['f:metadata', 'f:uid'],
  ['f:metadata', 'f:clusterName'],
  ['f:metadata', 'f:generation'],
  ['f:metadata', 'f:managedFields'],
  ['f:metadata', 'f:resourceVersion'],
  // The metadata object exists whether or not any of its fields is owned.
  ['f:metadata'],
);

function setOf(...paths: readonly (readonly string[])[]): FieldSet {
  const set = new FieldSet();
  for (const path of paths) set.insert(path);
  return set;
}

interface ApplyOptions {
  /** The API version of the configuration, or '' if versions do not matter. */
  readonly apiVersion?: string;
  readonly inVersion?: InVersion;
  readonly force?: boolean;
  readonly resetFields?: FieldSet;
}

/**
 * Applies `applied` to `live` on behalf of `manager`. Fields that the manager applied before but now omits
 * are removed, unless another manager owns them. The error lists the fields that conflict with other
 * managers; `force` takes ownership of them. No ownership is acquired for `resetFields`.
 */
export function* apply(
  live: JsonMap,
  applied: JsonMap,
  struct: Struct,
  managers: Managers,
  manager: string,
  {
    apiVersion = '',
    inVersion = onlyVersion,
    force = false,
    resetFields = new FieldSet(),
  }: ApplyOptions = {},
): Sliced<Result<Applied, Conflicts>> {
  const last = managers.get(manager);
  // Server-set fields are included here, so that `name` keeps the metadata from being pruned as empty.
  const applierFields = { apiVersion, fields: fieldSetOf(applied, struct).recursiveDifference(resetFields) };
  yield;
  const all = new Map([...managers, [manager, applierFields]]);
  const versioned = (object: JsonMap): Versioned => ({ object, struct, apiVersion });
  const merged = versioned(mergeObjects(live, applied, struct));
  yield;
  const { object } = last === undefined ? merged : yield* prune(merged, all, last, inVersion);
  const differences = new Map<string, Difference | undefined>();
  const differenceIn = (version: string): Difference | undefined => {
    if (!differences.has(version)) {
      const [from, to] = [inVersion(versioned(live), version), inVersion(versioned(object), version)];
      const found = from && to && compareObjects(from.object, to.object, to.struct);
      differences.set(
        version,
        found && {
          changed: found.changed.recursiveDifference(resetFields),
          removed: found.removed.recursiveDifference(resetFields),
        },
      );
    }
    return differences.get(version);
  };
  const conflicts = new Map<string, FieldSet>();
  const result = new Map<string, Owned>();
  for (const [name, owned] of all) {
    const { fields } = owned;
    if (name === manager) {
      const kept = fields.difference(unownedFields);
      if (!kept.isEmpty) result.set(name, { ...owned, fields: kept });
      continue;
    }
    const difference = differenceIn(owned.apiVersion);
    // The manager's API version no longer exists, so its field paths cannot be interpreted.
    if (difference === undefined) continue;
    yield;
    const contested = fields.intersection(difference.changed);
    if (!contested.isEmpty) conflicts.set(name, contested);
    const kept = fields.difference(contested).difference(difference.removed);
    if (!kept.isEmpty) result.set(name, { ...owned, fields: kept });
  }
  if (!force && conflicts.size > 0) return err(conflicts);
  return ok({ object, managers: result });
}

interface Difference {
  readonly changed: FieldSet;
  readonly removed: FieldSet;
}

/** Removes the previously applied fields, then restores those that any manager still owns. */
function* prune(merged: Versioned, managers: Managers, last: Owned, inVersion: InVersion): Sliced<Versioned> {
  const before = inVersion(merged, last.apiVersion);
  if (before === undefined) return merged;
  const { struct } = before;
  const ownedIn = new Map<string, FieldSet[]>([[last.apiVersion, []]]);
  for (const { apiVersion, fields } of managers.values()) {
    ownedIn.getOrInsert(apiVersion, []).push(fields);
  }
  const lastFields = yield* endSlice(withNamedFields(last.fields, struct));
  let pruned: Versioned = {
    ...before,
    object: yield* endSlice(removeFields(before.object, lastFields, struct)),
  };
  for (const [version, owned] of ownedIn) {
    const [whole, part] = [inVersion(before, version), inVersion(pruned, version)];
    if (whole === undefined || part === undefined) continue;
    const removed = (yield* removedFields(whole, part)).difference(
      withNamedFields(FieldSet.unionOf(owned), whole.struct),
    );
    yield;
    pruned = { ...whole, object: yield* endSlice(removeFields(whole.object, removed, whole.struct)) };
  }
  const part = inVersion(pruned, last.apiVersion);
  if (part === undefined) return merged;
  // Remove only fields that were applied before, not unowned fields below them.
  const removed = (yield* removedFields(before, part)).intersection(lastFields);
  const result = { ...before, object: yield* endSlice(removeFields(before.object, removed, struct)) };
  return inVersion(result, merged.apiVersion) ?? merged;
}

function* namedFieldsOf({ object, struct }: Versioned): Sliced<FieldSet> {
  const fields = yield* endSlice(fieldSetOf(object, struct));
  return yield* endSlice(withNamedFields(fields, struct));
}

function* removedFields(whole: Versioned, part: Versioned): Sliced<FieldSet> {
  const wholeFields = yield* namedFieldsOf(whole);
  const partFields = yield* namedFieldsOf(part);
  return yield* endSlice(wholeFields.difference(partFields));
}
