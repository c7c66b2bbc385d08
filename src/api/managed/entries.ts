import { compareStrings } from '../../base/order.ts';
import { equalJson, isMap, listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { FieldSet, fieldSetFromV1, storedFieldSet } from './field-set.ts';
import { failure } from '../meta/status.ts';
import { withinBudget } from '../validation/work-budget.ts';

/** An entry of `metadata.managedFields`: the fields that one manager owns. */
export interface ManagedFieldsEntry {
  readonly manager?: string;
  /**
   * An Apply manager owns the fields that it last applied. An Update manager owns the fields that it has
   * changed.
   */
  readonly operation: 'Apply' | 'Update';
  /** The API version that the field paths refer to. */
  readonly apiVersion: string;
  /** The RFC 3339 time of the last write that changed something. */
  readonly time?: string;
  readonly fieldsType: 'FieldsV1';
  readonly fieldsV1?: JsonMap;
  readonly subresource?: string;
}

/** Above this number of Update entries, the oldest ones of each API version are merged into one. */
const updatersMax = 10;
const foldedManager = 'ancient-changes';

/** Returns the managedFields of a stored object. */
export function entriesOf(object: JsonMap): readonly ManagedFieldsEntry[] {
  return listOf(mapOf(object['metadata'])['managedFields']) as readonly ManagedFieldsEntry[];
}

/**
 * Returns the entries that a write starts from. A client can set them: a single empty entry resets them, and
 * invalid entries are ignored. A request without entries keeps the current ones, because its client may not
 * know the field.
 */
export function startingEntries(live: JsonMap, next: JsonMap): readonly ManagedFieldsEntry[] {
  const current = entriesOf(live);
  const given = entriesOf(next);
  if (given.length === 0 || given === current) return current;
  if (given.length === 1 && isMap(given[0]) && Object.keys(given[0]).length === 0) return [];
  if (equalJson(given, current)) return current;
  const entries = withinBudget(() => normalizeEntries(given) ?? current);
  if (entries === undefined)
    throw failure(413, 'RequestEntityTooLarge', 'metadata.managedFields has too many list keys');
  return entries;
}

/**
 * An empty managedFields list also resets the entries. Canonicalization would drop it, so it is first
 * rewritten to `[{}]`.
 */
export function normalizeManagedFieldsReset(sent: unknown): unknown {
  const metadata = mapOf(mapOf(sent)['metadata']);
  if (!equalJson(metadata['managedFields'], [])) return sent;
  return { ...mapOf(sent), metadata: { ...metadata, managedFields: [{}] } };
}

function normalizeEntries(entries: readonly ManagedFieldsEntry[]): readonly ManagedFieldsEntry[] | undefined {
  const result = new Map<string, ManagedFieldsEntry>();
  for (const entry of entries) {
    const isKnown = entry.operation === 'Apply' || entry.operation === 'Update';
    const fields = fieldSetFromV1(entry.fieldsV1 ?? {});
    if (!isKnown || !entry.apiVersion || entry.fieldsType !== 'FieldsV1' || fields === undefined) {
      return undefined;
    }
    result.set(identityOf(entry), { ...entry, fieldsV1: fields.toFieldsV1() });
  }
  return [...result.values()];
}

/** Returns the key that identifies a manager. For Apply entries it does not include the API version. */
export function identityOf(
  entry: Pick<ManagedFieldsEntry, 'manager' | 'operation' | 'apiVersion' | 'subresource'>,
): string {
  const version = entry.operation === 'Apply' ? '' : entry.apiVersion;
  return JSON.stringify([entry.manager ?? '', entry.operation, version, entry.subresource ?? '']);
}

export function fieldsOf(entry: ManagedFieldsEntry): FieldSet {
  return storedFieldSet(entry.fieldsV1 ?? {}) ?? new FieldSet();
}

/** Merges the oldest Update entries of each API version if there are too many. */
export function capUpdateManagers(entries: readonly ManagedFieldsEntry[]): readonly ManagedFieldsEntry[] {
  const updaters = entries.filter(({ operation }) => operation === 'Update');
  let surplus = updaters.length - updatersMax;
  if (surplus <= 0) return entries;
  const result = new Set(entries);
  const oldestOf = new Map<string, ManagedFieldsEntry[]>();
  for (const entry of updaters.toSorted(
    (a, b) => compareTimes(a, b) || compareStrings(identityOf(a), identityOf(b)),
  )) {
    if (surplus <= 0) break;
    const oldest = oldestOf.get(entry.apiVersion);
    if (oldest === undefined) oldestOf.set(entry.apiVersion, [entry]);
    else {
      oldest.push(entry);
      surplus--;
    }
  }
  for (const oldest of oldestOf.values()) {
    if (oldest.length === 1) continue;
    const { time: _, subresource: _subresource, ...rest } = oldest[0]!;
    const { time } = oldest.at(-1)!;
    const fieldsV1 = FieldSet.unionOf(oldest.map(fieldsOf)).toFieldsV1();
    for (const entry of oldest) result.delete(entry);
    result.add({ ...rest, manager: foldedManager, ...(time !== undefined && { time }), fieldsV1 });
  }
  return [...result];
}

/** Sorts entries with Apply first, then by time, manager, version and subresource. */
export function sortEntries(entries: readonly ManagedFieldsEntry[]): readonly ManagedFieldsEntry[] {
  return entries.toSorted(
    (a, b) =>
      compareStrings(a.operation, b.operation) ||
      compareTimes(a, b) ||
      compareStrings(a.manager ?? '', b.manager ?? '') ||
      compareStrings(a.apiVersion, b.apiVersion) ||
      compareStrings(a.subresource ?? '', b.subresource ?? ''),
  );
}

/** Stored times have a fixed format, so they can be compared as strings. */
function compareTimes(a: ManagedFieldsEntry, b: ManagedFieldsEntry): number {
  return compareStrings(a.time ?? '', b.time ?? '');
}

/**
 * Restores the entries of `live` if those of `object` differ only in their times, and are in the same order.
 */
export function withTimesOf(object: JsonMap, live: JsonMap): JsonMap {
  const [now, before] = [entriesOf(object), entriesOf(live)];
  if (now.length !== before.length || equalJson(now, before)) return object;
  const isSame = now.every((entry, index) =>
    equalJson({ ...entry, time: '' }, { ...before[index], time: '' }),
  );
  return isSame ? withEntries(object, before) : object;
}

/** Returns `object` with its managedFields replaced by `entries`. */
export function withEntries(object: JsonMap, entries: readonly ManagedFieldsEntry[]): JsonMap {
  if (entries.length === 0 && mapOf(object['metadata'])['managedFields'] === undefined) return object;
  const { managedFields: _, ...metadata } = mapOf(object['metadata']);
  return {
    ...object,
    metadata: { ...metadata, ...(entries.length > 0 && { managedFields: entries }) },
  };
}
