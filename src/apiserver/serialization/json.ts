import type { JsonMap } from '../../api/formats/json.ts';
import { stringifyJson } from '../../api/formats/large-integers.ts';
import type { TableRow } from '../../api/meta/table.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { concatBytes, encodeUtf8 } from '../../base/bytes.ts';
import type { Sliced } from '../../base/sliced.ts';
import type { EncodedObject } from './encoded-object.ts';
import { canLayOut, convertRuns } from './layout.ts';
import { itemsInRuns, ListSlice, mapInSlices } from './list-run.ts';
import type { ListHead, Serializer } from './serializer.ts';

const contentType = 'application/json';

/** Compact JSON with a trailing newline. */
export const json: Serializer = {
  contentType,
  streamType: contentType,
  encode: (value) => encodeUtf8(`${stringifyJson(value)}\n`),
  encodeObject: (object) => object.json,
  encodeList: listPieces,
  *encodeMappedList(head, objects, itemOf) {
    const items = yield* mapInSlices(objects, ({ object }, index) =>
      encodeUtf8(`${index === 0 ? '' : ','}${stringifyJson(itemOf(object))}`),
    );
    return [listStart(head), ...items, listEnd];
  },
  frame,
};

const prettyLineWeight = 4;

/** JSON indented by two spaces, without a trailing newline. */
export const prettyJson: Serializer = {
  contentType,
  streamType: contentType,
  encode: (value) =>
    canLayOut(value, prettyLineWeight) ? encodeUtf8(stringifyJson(value, 2)) : json.encode(value),
  encodeObject: (object) => prettyJson.encode(object.exactObject as unknown as JsonMap),
  encodeList: indentedList,
  frame,
};

const indentedItems = { start: '{\n  "items": [', end: '\n  ]\n}' };
const comma = encodeUtf8(',');

function* indentedList(head: ListHead, objects: readonly EncodedObject[]): Sliced<readonly Uint8Array[]> {
  const { kind, apiVersion, metadata } = head;
  const empty = prettyJson.encode({ kind, apiVersion, metadata, items: [] });
  if (objects.length === 0) return [empty];
  const compact = yield* listPieces(head, objects);
  const runs = yield* convertRuns(compact.slice(1, -1), prettyLineWeight, (items) =>
    encodeUtf8(stringifyJson({ items }, 2).slice(indentedItems.start.length, -indentedItems.end.length)),
  );
  if (runs === undefined) return compact;
  const separated = runs.flatMap((run) => [comma, run]).slice(1);
  return [empty.subarray(0, -']\n}'.length), ...separated, encodeUtf8(indentedItems.end)];
}

const itemStart = encodeUtf8(',{');
const listEnd = encodeUtf8(']}\n');

function listStart({ kind, apiVersion, metadata }: ListHead): Uint8Array {
  return encodeUtf8(`${JSON.stringify({ kind, apiVersion, metadata }).slice(0, -1)},"items":[`);
}

/** Encodes a list as its start, its runs and its end. Items of built-in kinds omit `kind` and `apiVersion`. */
function* listPieces(head: ListHead, objects: readonly EncodedObject[]): Sliced<readonly Uint8Array[]> {
  const { kind, apiVersion } = head;
  const kindPrefixLength = `{"kind":"${kind.slice(0, -'List'.length)}","apiVersion":"${apiVersion}",`.length;
  const skipped = head.isCustom === true ? 1 : kindPrefixLength;
  const items = yield* itemsInRuns(objects, 'jsonRun', ({ jsonPieces: [first, ...others] }) => [
    itemStart,
    first!.subarray(skipped),
    ...others,
  ]);
  // Drop the comma before the first item.
  return [listStart(head), ...items.map((item, index) => (index === 0 ? item.subarray(1) : item)), listEnd];
}

const rowEnd = encodeUtf8('}');

/**
 * Encodes the empty `table` with one row per object, including the object or its metadata. Only the cells are
 * encoded each time, because they contain ages.
 */
export function* tablePieces(
  table: JsonMap,
  objects: readonly EncodedObject[],
  included: 'Object' | 'Metadata',
  rowOf: (object: ApiObject) => TableRow,
): Sliced<readonly Uint8Array[]> {
  const pieces = [encodeUtf8(JSON.stringify(table).slice(0, -']}'.length))];
  const slice = new ListSlice();
  for (const [index, encoded] of objects.entries()) {
    const start = `${index === 0 ? '' : ','}${stringifyJson(rowOf(encoded.object)).slice(0, -1)},"object":`;
    const object = included === 'Object' ? encoded.uncachedJson.subarray(0, -1) : encoded.metadataJson;
    pieces.push(encodeUtf8(start), object, rowEnd);
    if (slice.isFullAfter(1, encoded.byteLength)) yield;
  }
  pieces.push(listEnd);
  return pieces;
}

/** Encodes a watch event as one line. */
function frame(type: string, encoded: Uint8Array): Uint8Array {
  const end = encoded.at(-1) === 10 ? encoded.length - 1 : encoded.length;
  return concatBytes([encodeUtf8(`{"type":"${type}","object":`), encoded.subarray(0, end), frameEnd]);
}

const frameEnd = encodeUtf8('}\n');
