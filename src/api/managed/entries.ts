import { compareStrings } from '../../base/order.ts';
import { equalJson, isMap, listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { FieldSet, fieldSetFromV1 } from './field-set.ts';

/** One of metadata.managedFields: what one manager owns. */
export interface ManagedFieldsEntry {
  readonly manager?: string;
  /** An applier's fields are what it applied last, an updater's what it has changed. */
  readonly operation: 'Apply' | 'Update';
  /** In which version the fields have these names. */
  readonly apiVersion: string;
  /** RFC 3339; of the last write that changed something. */
  readonly time?: string;
  readonly fieldsType: 'FieldsV1';
  readonly fieldsV1?: JsonMap;
  readonly subresource?: string;
}

/** Updaters beyond that are folded into one: the oldest, by version. */
const updatersMax = 10;
const foldedManager = 'ancient-changes';

/** The entries of a stored object. */
export function entriesOf(object: JsonMap): readonly ManagedFieldsEntry[] {
  return listOf(mapOf(object['metadata'])['managedFields']) as readonly ManagedFieldsEntry[];
}

/**
 * The entries that a write starts from. A client may write them, too: a single empty one forgets all, what cannot be
 * read counts for nothing, and who sends none has not heard of them.
 */
export function startingEntries(live: JsonMap, next: JsonMap): readonly ManagedFieldsEntry[] {
  const current = entriesOf(live);
  const given = entriesOf(next);
  if (given.length === 0 || given === current) return current;
  if (given.length === 1 && isMap(given[0]) && Object.keys(given[0]).length === 0) return [];
  return equalJson(given, current) ? current : (checked(given) ?? current);
}

/** An empty list of entries forgets all too. Canonical form would lose it, so what a client sent is put in the other words first. */
export function withForgettingSpelt(sent: unknown): unknown {
  const metadata = mapOf(mapOf(sent)['metadata']);
  if (!equalJson(metadata['managedFields'], [])) return sent;
  return { ...mapOf(sent), metadata: { ...metadata, managedFields: [{}] } };
}

function checked(entries: readonly ManagedFieldsEntry[]): readonly ManagedFieldsEntry[] | undefined {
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

/** What tells managers apart: appliers are the same in whatever version they apply. */
export function identityOf(
  entry: Pick<ManagedFieldsEntry, 'manager' | 'operation' | 'apiVersion' | 'subresource'>,
): string {
  const version = entry.operation === 'Apply' ? '' : entry.apiVersion;
  return JSON.stringify([entry.manager ?? '', entry.operation, version, entry.subresource ?? '']);
}

export function fieldsOf(entry: ManagedFieldsEntry): FieldSet {
  return fieldSetFromV1(entry.fieldsV1 ?? {}) ?? new FieldSet();
}

/** Folds the oldest updaters of each version when there are too many. */
export function capped(entries: readonly ManagedFieldsEntry[]): readonly ManagedFieldsEntry[] {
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

/** Appliers first, then by time, name, version and subresource. */
export function sorted(entries: readonly ManagedFieldsEntry[]): readonly ManagedFieldsEntry[] {
  return entries.toSorted(
    (a, b) =>
      compareStrings(a.operation, b.operation) ||
      compareTimes(a, b) ||
      compareStrings(a.manager ?? '', b.manager ?? '') ||
      compareStrings(a.apiVersion, b.apiVersion) ||
      compareStrings(a.subresource ?? '', b.subresource ?? ''),
  );
}

/** Times are stored in one form, all of one length. */
function compareTimes(a: ManagedFieldsEntry, b: ManagedFieldsEntry): number {
  return compareStrings(a.time ?? '', b.time ?? '');
}

/** `object` with the entries of `live`, if its own differ from them in times, and in nothing else: not in their order. */
export function withTimesOf(object: JsonMap, live: JsonMap): JsonMap {
  const [now, before] = [entriesOf(object), entriesOf(live)];
  if (now.length !== before.length || equalJson(now, before)) return object;
  const isSame = now.every((entry, index) =>
    equalJson({ ...entry, time: '' }, { ...before[index], time: '' }),
  );
  return isSame ? withEntries(object, before) : object;
}

/** `object` with these entries and no others. */
export function withEntries(object: JsonMap, entries: readonly ManagedFieldsEntry[]): JsonMap {
  if (entries.length === 0 && mapOf(object['metadata'])['managedFields'] === undefined) return object;
  const { managedFields: _, ...metadata } = mapOf(object['metadata']);
  return {
    ...object,
    metadata: { ...metadata, ...(entries.length > 0 && { managedFields: entries }) },
  };
}
