import { must } from '../../base/assert.ts';
import { mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { canonicalize } from '../schema/canonical.ts';
import type { Struct } from '../schema/schema.ts';
import { compareObjects } from './comparison.ts';
import { fieldsOfNew } from './creation.ts';
import {
  capUpdateManagers,
  entriesOf,
  fieldsOf,
  identityOf,
  sortEntries,
  startingEntries,
  withEntries,
} from './entries.ts';
import type { ManagedFieldsEntry } from './entries.ts';
import { containsAll, containsAny } from './field-set.ts';
import type { FieldSet } from './field-set.ts';
import { unownedFields } from './managers.ts';
import { isEmptyValue } from './shape.ts';
import { onlyVersion } from './versions.ts';
import type { InVersion } from './versions.ts';
import type { Sliced } from '../../base/sliced.ts';

/** The field manager of a write, with the API version and subresource that it uses. */
export interface Writer {
  readonly manager: string;
  readonly apiVersion: string;
  /** '' for the main resource. */
  readonly subresource: string;
  /** The time of the write, in RFC 3339 with whole seconds. */
  readonly time: string;
  /** The fields that the strategy resets on this write. The writer does not gain ownership of them. */
  readonly resetFields: FieldSet;
  /** Converts between versions. Absent if the kind has only one. */
  readonly inVersion?: InVersion;
}

/**
 * Returns `next` with its managedFields updated for a write other than an apply. The writer becomes the sole
 * owner of the fields that it changed. `live` is undefined for a new object. An existing object without
 * managedFields is not tracked.
 */
export function* trackUpdate(
  live: JsonMap | undefined,
  next: JsonMap,
  struct: Struct,
  writer: Writer,
): Sliced<JsonMap> {
  const before = live ?? emptyObject(struct);
  const current = writer.subresource === '' ? startingEntries(before, next) : entriesOf(before);
  const bare = withEntries(next, []);
  const { manager, apiVersion, subresource, time } = writer;
  const own: ManagedFieldsEntry = {
    manager,
    operation: 'Update',
    apiVersion,
    time,
    fieldsType: 'FieldsV1',
    ...(subresource !== '' && { subresource }),
  };
  if (current.length === 0) {
    if (live !== undefined) return bare;
    const fieldsV1 = fieldsOfNew(bare, before, struct, writer.resetFields, unownedFields);
    return fieldsV1 === undefined ? bare : withEntries(next, [{ ...own, fieldsV1 }]);
  }
  yield;
  const {
    changed: changedFields,
    removed: removedFields,
    lost,
  } = yield* change(withEntries(before, []), bare, struct, writer);
  const writerFields = changedFields.difference(unownedFields);
  // Entries from a client must be normalized, because they can be empty, of an unknown version, too many or
  // unsorted.
  if (lost.isEmpty && writerFields.isEmpty && current === entriesOf(before))
    return withEntries(next, current);
  const identity = identityOf(own);
  const entries: ManagedFieldsEntry[] = [];
  let fields: JsonMap | undefined;
  const lostIn = new Map<string, FieldSet | undefined>([[apiVersion, lost]]);
  for (const entry of current) {
    yield;
    const version = entry.apiVersion;
    if (!lostIn.has(version))
      lostIn.set(version, yield* lostInVersion(withEntries(before, []), bare, struct, writer, version));
    const lostInThatVersion = lostIn.get(version);
    // The manager's API version no longer exists, so its field paths cannot be interpreted.
    if (lostInThatVersion === undefined) continue;
    if (!writerFields.isEmpty && identityOf(entry) === identity) {
      fields = yield* editFields(entry, removedFields, writerFields);
    } else {
      const kept = yield* editFields(entry, lostInThatVersion);
      if (kept !== undefined) entries.push(kept === entry.fieldsV1 ? entry : { ...entry, fieldsV1: kept });
    }
  }
  if (!writerFields.isEmpty) entries.push({ ...own, fieldsV1: fields ?? writerFields.toFieldsV1() });
  yield;
  return withEntries(next, sortEntries(capUpdateManagers(entries)));
}

interface Change {
  /** The fields that the writer added or modified. */
  readonly changed: FieldSet;
  readonly removed: FieldSet;
  /** The union of both sets. Other managers lose ownership of these fields. */
  readonly lost: FieldSet;
}

function* change(
  before: JsonMap,
  after: JsonMap,
  struct: Struct,
  { resetFields }: Pick<Writer, 'resetFields'>,
): Sliced<Change> {
  const { changed, removed } = compareObjects(before, after, struct);
  yield;
  const changedFields = changed.recursiveDifference(resetFields);
  const removedFields = removed.recursiveDifference(resetFields);
  return {
    changed: changedFields,
    removed: removedFields,
    lost: removedFields.isEmpty ? changedFields : changedFields.union(removedFields),
  };
}

/**
 * Returns the fields that managers of another API version lose, or undefined if the kind has no such version.
 */
function* lostInVersion(
  before: JsonMap,
  after: JsonMap,
  struct: Struct,
  writer: Writer,
  version: string,
): Sliced<FieldSet | undefined> {
  const { apiVersion, inVersion = onlyVersion } = writer;
  const from = inVersion({ object: before, struct, apiVersion }, version);
  const to = inVersion({ object: after, struct, apiVersion }, version);
  return from && to && (yield* change(from.object, to.object, to.struct, writer)).lost;
}

/**
 * Returns the fields of an entry minus `without` and plus `plus`, or undefined if none remain. The usual case
 * of no change skips parsing.
 */
function* editFields(
  entry: ManagedFieldsEntry,
  without: FieldSet,
  plus?: FieldSet,
): Sliced<JsonMap | undefined> {
  const { fieldsV1 = {} } = entry;
  if (!containsAny(fieldsV1, without) && (plus === undefined || containsAll(fieldsV1, plus)))
    return isEmptyValue(fieldsV1) ? undefined : fieldsV1;
  yield;
  const rest = fieldsOf(entry).difference(without);
  yield;
  const fields = plus === undefined ? rest : rest.union(plus);
  return fields.isEmpty ? undefined : fields.toFieldsV1();
}

const empty = new WeakMap<Struct, JsonMap>();

/**
 * Returns the zero value of a type in canonical form, which includes the fields that are always serialized.
 */
export function emptyObject(struct: Struct): JsonMap {
  return empty.getOrInsertComputed(struct, () => {
    const result = canonicalize({}, struct);
    return mapOf(
      must(result.ok ? result.value.value : undefined, 'an empty object must be valid for every type'),
    );
  });
}
