import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import type { JsonMap } from '../formats/json.ts';
import type { Struct } from '../schema/schema.ts';
import { compareObjects, fieldSetOf, withNamedFields } from './comparison.ts';
import { FieldSet } from './field-set.ts';
import { mergeObjects, removeFields } from './typed-merge.ts';
import { onlyVersion } from './versions.ts';
import type { InVersion, Versioned } from './versions.ts';

/** What a manager owns, by the names that fields have in this version. */
export interface Owned {
  readonly apiVersion: string;
  readonly fields: FieldSet;
}

/** By whatever tells managers apart: name, operation, version, subresource. */
export type Managers = ReadonlyMap<string, Owned>;

/** A field that somebody else owns with another value: manager and its fields. */
export type Conflicts = ReadonlyMap<string, FieldSet>;

export interface Applied {
  readonly object: JsonMap;
  readonly managers: Managers;
}

/** Fields that nobody owns: the server writes them. */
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
  // An object is there whether or not anything in it is owned.
  ['f:metadata'],
);

function setOf(...paths: readonly (readonly string[])[]): FieldSet {
  const set = new FieldSet();
  for (const path of paths) set.insert(path);
  return set;
}

interface Application {
  /** In which version the configuration is; '' where that makes no difference. */
  readonly apiVersion?: string;
  readonly inVersion?: InVersion;
  readonly force?: boolean;
  readonly resetFields?: FieldSet;
}

/**
 * `applied` by `manager` on `live`: its fields are set, those it applied before and no more, and nobody else owns, are
 * removed. The error names the fields that others own with another value; `force` takes them over. What is in
 * `resetFields` belongs to nobody by this.
 */
export function apply(
  live: JsonMap,
  applied: JsonMap,
  struct: Struct,
  managers: Managers,
  manager: string,
  { apiVersion = '', inVersion = onlyVersion, force = false, resetFields = new FieldSet() }: Application = {},
): Result<Applied, Conflicts> {
  const last = managers.get(manager);
  // What the server writes counts here: by its name the object holds together while its parts are taken out.
  const mine = { apiVersion, fields: fieldSetOf(applied, struct).recursiveDifference(resetFields) };
  const all = new Map([...managers, [manager, mine]]);
  const versioned = (object: JsonMap): Versioned => ({ object, struct, apiVersion });
  const merged = versioned(mergeObjects(live, applied, struct));
  const { object } = last === undefined ? merged : prune(merged, all, last, inVersion);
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
    // Of a version that is no more nobody knows what the fields are called now.
    if (difference === undefined) continue;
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

/** Takes out what was applied last time, and puts back what anybody owns now. */
function prune(merged: Versioned, managers: Managers, last: Owned, inVersion: InVersion): Versioned {
  const before = inVersion(merged, last.apiVersion);
  if (before === undefined) return merged;
  const { struct } = before;
  const ownedIn = new Map<string, FieldSet[]>([[last.apiVersion, []]]);
  for (const { apiVersion, fields } of managers.values()) {
    if (!ownedIn.has(apiVersion)) ownedIn.set(apiVersion, []);
    ownedIn.get(apiVersion)!.push(fields);
  }
  const lastFields = withNamedFields(last.fields, struct);
  let pruned: Versioned = { ...before, object: removeFields(before.object, lastFields, struct) };
  for (const [version, owned] of ownedIn) {
    const [whole, part] = [inVersion(before, version), inVersion(pruned, version)];
    if (whole === undefined || part === undefined) continue;
    const gone = goneFrom(whole, part).difference(withNamedFields(FieldSet.unionOf(owned), whole.struct));
    pruned = { ...whole, object: removeFields(whole.object, gone, whole.struct) };
  }
  const part = inVersion(pruned, last.apiVersion);
  if (part === undefined) return merged;
  // Only what was applied last time may go: nothing that was below it and is nobody's.
  const gone = goneFrom(before, part).intersection(lastFields);
  const result = { ...before, object: removeFields(before.object, gone, struct) };
  return inVersion(result, merged.apiVersion) ?? merged;
}

function goneFrom(whole: Versioned, part: Versioned): FieldSet {
  const named = ({ object, struct }: Versioned): FieldSet =>
    withNamedFields(fieldSetOf(object, struct), struct);
  return named(whole).difference(named(part));
}
