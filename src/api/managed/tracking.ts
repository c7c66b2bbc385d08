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
import { holdsAll, holdsAny } from './field-set.ts';
import type { FieldSet } from './field-set.ts';
import { unownedFields } from './managers.ts';
import { isEmptyValue } from './shape.ts';
import { onlyVersion } from './versions.ts';
import type { InVersion } from './versions.ts';

/** Who writes, and how his fields are called. */
export interface Writer {
  readonly manager: string;
  readonly apiVersion: string;
  /** '' = the object itself. */
  readonly subresource: string;
  /** RFC 3339, whole seconds. */
  readonly time: string;
  /** What the kind's strategy puts back on this way of writing: nobody owns it by that. */
  readonly resetFields: FieldSet;
  /** Absent = the kind has one version. */
  readonly inVersion?: InVersion;
}

/**
 * `next` with who owns what after `writer` wrote it over `live` (any write but an apply): what he changed he owns, and
 * nobody else does. `live` is undefined for a new object. Where nobody is known to own anything nobody begins to.
 */
export function trackUpdate(
  live: JsonMap | undefined,
  next: JsonMap,
  struct: Struct,
  writer: Writer,
): JsonMap {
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
  const { taken, gone, lost } = change(withEntries(before, []), bare, struct, writer);
  const mine = taken.difference(unownedFields);
  // Entries that a client wrote may be of nothing, of no version, too many, or out of order.
  if (lost.isEmpty && mine.isEmpty && current === entriesOf(before)) return withEntries(next, current);
  const identity = identityOf(own);
  const entries: ManagedFieldsEntry[] = [];
  let fields: JsonMap | undefined;
  const lostIn = new Map<string, FieldSet | undefined>([[apiVersion, lost]]);
  for (const entry of current) {
    const version = entry.apiVersion;
    if (!lostIn.has(version))
      lostIn.set(version, lostInVersion(withEntries(before, []), bare, struct, writer, version));
    const lostThere = lostIn.get(version);
    // Of a version that is no more nobody knows what the fields are called now.
    if (lostThere === undefined) continue;
    if (!mine.isEmpty && identityOf(entry) === identity) {
      fields = edited(entry, gone, mine);
    } else {
      const kept = edited(entry, lostThere);
      if (kept !== undefined) entries.push(kept === entry.fieldsV1 ? entry : { ...entry, fieldsV1: kept });
    }
  }
  if (!mine.isEmpty) entries.push({ ...own, fieldsV1: fields ?? mine.toFieldsV1() });
  return withEntries(next, sortEntries(capUpdateManagers(entries)));
}

interface Change {
  /** What the writer has given a value. */
  readonly taken: FieldSet;
  readonly gone: FieldSet;
  /** Both: nobody else owns it any more. */
  readonly lost: FieldSet;
}

function change(
  before: JsonMap,
  after: JsonMap,
  struct: Struct,
  { resetFields }: Pick<Writer, 'resetFields'>,
): Change {
  const { changed, removed } = compareObjects(before, after, struct);
  const taken = changed.recursiveDifference(resetFields);
  const gone = removed.recursiveDifference(resetFields);
  return { taken, gone, lost: gone.isEmpty ? taken : taken.union(gone) };
}

/** What others lose who know another version; undefined: it is none of this kind. */
function lostInVersion(
  before: JsonMap,
  after: JsonMap,
  struct: Struct,
  writer: Writer,
  version: string,
): FieldSet | undefined {
  const { apiVersion, inVersion = onlyVersion } = writer;
  const from = inVersion({ object: before, struct, apiVersion }, version);
  const to = inVersion({ object: after, struct, apiVersion }, version);
  return from && to && change(from.object, to.object, to.struct, writer).lost;
}

/** An entry's fields without some and with others; undefined when none is left. Mostly it has nothing to do with them. */
function edited(entry: ManagedFieldsEntry, without: FieldSet, plus?: FieldSet): JsonMap | undefined {
  const { fieldsV1 = {} } = entry;
  if (!holdsAny(fieldsV1, without) && (plus === undefined || holdsAll(fieldsV1, plus)))
    return isEmptyValue(fieldsV1) ? undefined : fieldsV1;
  const rest = fieldsOf(entry).difference(without);
  const fields = plus === undefined ? rest : rest.union(plus);
  return fields.isEmpty ? undefined : fields.toFieldsV1();
}

const empty = new WeakMap<Struct, JsonMap>();

/** What an object of the type has before anything was said: some fields are there whatever it says. */
export function emptyObject(struct: Struct): JsonMap {
  let object = empty.get(struct);
  if (object === undefined) {
    const result = canonicalize({}, struct);
    object = mapOf(must(result.ok ? result.value.value : undefined, 'nothing is an object of every type'));
    empty.set(struct, object);
  }
  return object;
}
