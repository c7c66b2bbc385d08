import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { equalJson, escapeJsonLikeGo, isMap, mapOf, sortedJson, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { parseEmbeddedJson } from '../formats/nesting.ts';
import type { Struct } from '../schema/schema.ts';
import { compareObjects, fieldSetOf } from './comparison.ts';
import { entriesOf, fieldsOf, identityOf, sorted, withEntries } from './entries.ts';
import type { ManagedFieldsEntry } from './entries.ts';
import type { FieldSet } from './field-set.ts';
import { apply } from './managers.ts';
import { emptyObject, trackUpdate } from './tracking.ts';
import type { Writer } from './tracking.ts';

/** Fields that somebody else owns with another value. */
export interface Conflict {
  readonly entry: ManagedFieldsEntry;
  readonly fields: FieldSet;
}

/** By this name kubectl applies, on the client and on the server. */
const kubectl = 'kubectl';
/** What kubectl applied last when it merged on the client. */
const lastAppliedAnnotation = 'kubectl.kubernetes.io/last-applied-configuration';

/**
 * Server-side apply: `live` (undefined = there is none) with what `applied` says, and who owns what after it. The result
 * lacks defaults. Conflicts are refused unless `force` takes the fields over.
 */
export function applyConfiguration(
  live: JsonMap | undefined,
  applied: JsonMap,
  struct: Struct,
  writer: Writer,
  force: boolean,
): Result<JsonMap, readonly Conflict[]> {
  const result = applyOnce(live, applied, struct, writer, force);
  if (writer.manager !== kubectl || live === undefined) return result;
  if (result.ok) return ok(withLastApplied(result.value, applied));
  // What kubectl applied on the client is its own, though another name stands there.
  const allowed = fieldsOfLastApplied(live, struct, writer.apiVersion);
  if (allowed === undefined) return result;
  const conflicts = result.error
    .map(({ entry, fields }) => ({ entry, fields: fields.difference(allowed) }))
    .filter(({ fields }) => !fields.isEmpty);
  if (conflicts.length > 0) return err(conflicts);
  const forced = applyOnce(live, applied, struct, writer, true);
  return forced.ok ? ok(withLastApplied(forced.value, applied)) : forced;
}

function applyOnce(
  live: JsonMap | undefined,
  applied: JsonMap,
  struct: Struct,
  writer: Writer,
  force: boolean,
): Result<JsonMap, readonly Conflict[]> {
  const { manager, apiVersion, subresource, time, resetFields, inVersion } = writer;
  // Until somebody applies, objects may have no owners; then all that is there gets one.
  const before =
    live === undefined
      ? emptyObject(struct)
      : entriesOf(live).length > 0
        ? live
        : trackUpdate(undefined, live, struct, { ...writer, manager: 'before-first-apply' });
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
  const bare = withEntries(before, []);
  const how = { apiVersion, force, resetFields, ...(inVersion !== undefined && { inVersion }) };
  const result = apply(bare, applied, struct, managers, identity, how);
  if (!result.ok) {
    const conflicts = [...result.error].map(([name, fields]) => ({ entry: entries.get(name)!, fields }));
    return err(conflicts.toSorted((a, b) => (identityOf(a.entry) < identityOf(b.entry) ? -1 : 1)));
  }
  const { object } = result.value;
  const isChanged = !equalJson(bare, object);
  const after: ManagedFieldsEntry[] = [];
  for (const [name, { fields }] of result.value.managers) {
    const entry = entries.get(name);
    if (name === identity) {
      const moment = isChanged ? time : entry?.time;
      after.push({ ...own, ...(moment !== undefined && { time: moment }), fieldsV1: fields.toFieldsV1() });
    } else if (entry !== undefined) {
      after.push(fields === managers.get(name)?.fields ? entry : { ...entry, fieldsV1: fields.toFieldsV1() });
    }
  }
  return ok(withEntries(object, sorted(after)));
}

/** The fields of kubectl's last client-side apply that still are as it left them. */
function fieldsOfLastApplied(live: JsonMap, struct: Struct, apiVersion: string): FieldSet | undefined {
  const text = lastAppliedOf(live);
  if (text === '') return undefined;
  const last = parseEmbeddedJson(text);
  if (!isMap(last) || last['apiVersion'] !== apiVersion) return undefined;
  const { changed, removed } = compareObjects(last, live, struct);
  return fieldSetOf(last, struct).difference(changed).difference(removed);
}

/** Keeps the annotation true for clients that still apply on their side. */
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

/** The annotations have been through a map of texts by then, which knows no null. */
function withoutLastApplied(object: JsonMap): JsonMap {
  const { annotations: given, ...metadata } = mapOf(object['metadata']);
  if (!isMap(given)) return { ...object, metadata };
  const { [lastAppliedAnnotation]: _, ...others } = given;
  const annotations = Object.fromEntries(Object.entries(others).map(([key, value]) => [key, value ?? '']));
  return { ...object, metadata: { ...metadata, annotations } };
}
