import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { equalJson, escapeJsonLikeGo, isMap, mapOf, sortedJson, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { parseEmbeddedJson } from '../formats/nesting.ts';
import type { Struct } from '../schema/schema.ts';
import { compareObjects, fieldSetOf } from './comparison.ts';
import { entriesOf, fieldsOf, identityOf, sortEntries, withEntries } from './entries.ts';
import type { ManagedFieldsEntry } from './entries.ts';
import type { FieldSet } from './field-set.ts';
import { apply } from './managers.ts';
import { emptyObject, trackUpdate } from './tracking.ts';
import type { Writer } from './tracking.ts';
import type { Sliced } from '../../base/sliced.ts';

/** Fields that another manager owns and that the apply would change. */
export interface Conflict {
  readonly entry: ManagedFieldsEntry;
  readonly fields: FieldSet;
}

/** The field manager name of kubectl's server-side apply. */
const kubectl = 'kubectl';
/** The configuration that kubectl last applied with client-side apply. */
const lastAppliedAnnotation = 'kubectl.kubernetes.io/last-applied-configuration';

/**
 * Server-side apply: merges `applied` into `live` (undefined for a new object) and updates field ownership.
 * The result has no defaults yet. Conflicts are returned as an error, unless `force` takes ownership of the
 * fields.
 */
export function* applyConfiguration(
  live: JsonMap | undefined,
  applied: JsonMap,
  struct: Struct,
  writer: Writer,
  force: boolean,
): Sliced<Result<JsonMap, readonly Conflict[]>> {
  const result = yield* applyOnce(live, applied, struct, writer, force);
  if (writer.manager !== kubectl || live === undefined) return result;
  yield;
  if (result.ok) return ok(withLastApplied(result.value, applied));
  // kubectl may take over the fields of its own client-side apply, although another manager name owns them.
  const allowed = fieldsOfLastApplied(live, struct, writer.apiVersion);
  if (allowed === undefined) return result;
  const conflicts = result.error
    .map(({ entry, fields }) => ({ entry, fields: fields.difference(allowed) }))
    .filter(({ fields }) => !fields.isEmpty);
  if (conflicts.length > 0) return err(conflicts);
  const forced = yield* applyOnce(live, applied, struct, writer, true);
  return forced.ok ? ok(withLastApplied(forced.value, applied)) : forced;
}

function* applyOnce(
  live: JsonMap | undefined,
  applied: JsonMap,
  struct: Struct,
  writer: Writer,
  force: boolean,
): Sliced<Result<JsonMap, readonly Conflict[]>> {
  const { manager, apiVersion, subresource, time, resetFields, inVersion } = writer;
  // An object may have no managedFields before its first apply. Its existing fields then get a synthetic
  // owner.
  const before =
    live === undefined
      ? emptyObject(struct)
      : entriesOf(live).length > 0
        ? live
        : yield* trackUpdate(undefined, live, struct, { ...writer, manager: 'before-first-apply' });
  const own: ManagedFieldsEntry = {
    manager,
    operation: 'Apply',
    apiVersion,
    fieldsType: 'FieldsV1',
    ...(subresource !== '' && { subresource }),
  };
  const identity = identityOf(own);
  const entries = new Map(entriesOf(before).map((entry) => [identityOf(entry), entry]));
  const managers = new Map(
    [...entries].map(([name, entry]) => [name, { apiVersion: entry.apiVersion, fields: fieldsOf(entry) }]),
  );
  yield;
  const bare = withEntries(before, []);
  const options = { apiVersion, force, resetFields, ...(inVersion !== undefined && { inVersion }) };
  const result = yield* apply(bare, applied, struct, managers, identity, options);
  if (!result.ok) {
    const conflicts = [...result.error].map(([name, fields]) => ({ entry: entries.get(name)!, fields }));
    return err(conflicts.toSorted((a, b) => (identityOf(a.entry) < identityOf(b.entry) ? -1 : 1)));
  }
  const { object } = result.value;
  yield;
  const isChanged = !equalJson(bare, object);
  const after: ManagedFieldsEntry[] = [];
  for (const [name, { fields }] of result.value.managers) {
    yield;
    const entry = entries.get(name);
    if (name === identity) {
      const entryTime = isChanged ? time : entry?.time;
      after.push({
        ...own,
        ...(entryTime !== undefined && { time: entryTime }),
        fieldsV1: fields.toFieldsV1(),
      });
    } else if (entry !== undefined) {
      after.push(fields === managers.get(name)?.fields ? entry : { ...entry, fieldsV1: fields.toFieldsV1() });
    }
  }
  return ok(withEntries(object, sortEntries(after)));
}

/** Returns the fields of kubectl's last client-side apply that have not changed since. */
function fieldsOfLastApplied(live: JsonMap, struct: Struct, apiVersion: string): FieldSet | undefined {
  const text = lastAppliedOf(live);
  if (text === '') return undefined;
  const last = parseEmbeddedJson(text);
  if (!isMap(last) || last['apiVersion'] !== apiVersion) return undefined;
  const { changed, removed } = compareObjects(last, live, struct);
  return fieldSetOf(last, struct).difference(changed).difference(removed);
}

/** Keeps the annotation up to date for clients that still use client-side apply. */
function withLastApplied(object: JsonMap, applied: JsonMap): JsonMap {
  if (lastAppliedOf(object) === '') return object;
  const metadata = mapOf(object['metadata']);
  const annotations = mapOf(metadata['annotations']);
  const json = sortedJson(withoutLastApplied(applied));
  const text = `${escapeJsonLikeGo(json)}\n`;
  return {
    ...object,
    metadata: { ...metadata, annotations: { ...annotations, [lastAppliedAnnotation]: text } },
  };
}

function lastAppliedOf(object: JsonMap): string {
  return textOf(mapOf(mapOf(object['metadata'])['annotations'])[lastAppliedAnnotation]);
}

/** Null annotations become '', because kube-apiserver has stored them in a map of strings by this point. */
function withoutLastApplied(object: JsonMap): JsonMap {
  const { annotations: given, ...metadata } = mapOf(object['metadata']);
  if (!isMap(given)) return { ...object, metadata };
  const { [lastAppliedAnnotation]: _, ...others } = given;
  const annotations = Object.fromEntries(Object.entries(others).map(([key, value]) => [key, value ?? '']));
  return { ...object, metadata: { ...metadata, annotations } };
}
