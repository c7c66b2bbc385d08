import { defineLimit } from '../../base/limits.ts';
import { ProtoReader, ProtoWriter, putVarint, varintBytes } from '../../base/protobuf.ts';
import { Slab } from '../../base/slab.ts';
import type { Message, MessagePieces } from '../../grpc/message.ts';
import { decodeKeyValue, encodeKeyValue } from '../../mvcc/key-value-codec.ts';
import { kvsField, prevKvsField } from '../../mvcc/kv-format.ts';
import type { StoreEvent } from '../../mvcc/store-event.ts';
import {
  type DeleteRangeResponse,
  type Event,
  type KeyValue,
  type KvList,
  type PutResponse,
  type RangeRecords,
  type RangeResponse,
  type RangeRuns,
  type ResponseOp,
  revision,
  type Revision,
  type TxnResponse,
} from '../../mvcc/types.ts';
import type { HeaderEncoder } from './header.ts';
import type { WatchId } from './ids.ts';

/** The variable fields of a response header. */
export interface HeaderFields {
  readonly revision: number;
  readonly raftTerm: number;
}

const slab = new Slab();
const writer = new ProtoWriter(4096);

const kvsTag = 2 * 8 + 2;
const moreTag = 3 * 8;
const countTag = 4 * 8;

/** Encodes a RangeResponse. The stored records are copied in without re-encoding. */
export function encodeRangeResponse(
  header: HeaderEncoder,
  fields: HeaderFields,
  { records, count, more }: RangeRecords,
): Uint8Array {
  const headerLength = header.length(fields.revision, fields.raftTerm);
  let length = headerLength + rangeTailLength(count, more);
  for (const record of records) length += 1 + varintBytes(record.length) + record.length;
  const bytes = slab.take(length);
  let at = header.write(bytes, 0, fields.revision, fields.raftTerm);
  for (const record of records) {
    bytes[at] = kvsTag;
    at = putVarint(bytes, at + 1, record.length);
    bytes.set(record, at);
    at += record.length;
  }
  putRangeTail(bytes, at, count, more);
  return bytes;
}

function rangeTailLength(count: number, more: boolean): number {
  return (more ? 2 : 0) + (count > 0 ? 1 + varintBytes(count) : 0);
}

function putRangeTail(bytes: Uint8Array, start: number, count: number, more: boolean): void {
  let at = start;
  if (more) {
    bytes[at++] = moreTag;
    bytes[at++] = 1;
  }
  if (count > 0) {
    bytes[at] = countTag;
    putVarint(bytes, at + 1, count);
  }
}

/** Encodes a RangeResponse around runs of encoded kvs, without copying them. */
export function encodeRangeRuns(
  header: HeaderEncoder,
  fields: HeaderFields,
  { runs, length, count, more }: RangeRuns,
): MessagePieces {
  const headerLength = header.length(fields.revision, fields.raftTerm);
  const tailLength = rangeTailLength(count, more);
  const own = slab.take(headerLength + tailLength);
  header.write(own, 0, fields.revision, fields.raftTerm);
  putRangeTail(own, headerLength, count, more);
  const pieces = [own.subarray(0, headerLength), ...runs, own.subarray(headerLength)];
  return { pieces, length: headerLength + length + tailLength };
}

/** Encodes a RangeStream chunk, which has kvs but no header. */
export function encodeRangeChunk({ runs, length }: RangeRuns): MessagePieces {
  return { pieces: runs, length };
}

/** Wraps part of a RangeResponse in a RangeStreamResponse. */
export function encodeRangeStreamResponse(part: MessagePieces): MessagePieces {
  const head = new Uint8Array(1 + varintBytes(part.length));
  head[0] = 1 * 8 + 2;
  putVarint(head, 1, part.length);
  return { pieces: [head, ...part.pieces], length: head.length + part.length };
}

export function encodePutResponse(
  header: HeaderEncoder,
  fields: HeaderFields,
  { prevKv }: PutResponse,
): Uint8Array {
  const headerLength = header.length(fields.revision, fields.raftTerm);
  const record = prevKv && encodeKeyValue(prevKv);
  const bytes = slab.take(
    headerLength + (record === undefined ? 0 : 1 + varintBytes(record.length) + record.length),
  );
  const at = header.write(bytes, 0, fields.revision, fields.raftTerm);
  if (record !== undefined) {
    bytes[at] = kvsTag;
    bytes.set(record, putVarint(bytes, at + 1, record.length));
  }
  return bytes;
}

/** A longer list of encoded kvs is not copied into its response, which then consists of pieces. */
const copiedRunBytesMax = defineLimit('etcd.copied-run-bytes', 16 * 1024, [1, 256]);

/** Collects the pieces of a message: what `writer` has written, and long runs between that. */
class Pieces {
  readonly #pieces: Uint8Array[] = [];
  #length = 0;

  /** Appends `content`, after what `writer` has. */
  add(content: MessagePieces): void {
    this.flush();
    for (const piece of content.pieces) this.#pieces.push(piece);
    this.#length += content.length;
  }

  /** Appends what `writer` has. */
  flush(): void {
    const written = writer.finish();
    this.#pieces.push(written);
    this.#length += written.length;
  }

  finish(): MessagePieces {
    this.flush();
    return { pieces: this.#pieces, length: this.#length };
  }
}

export function encodeDeleteRangeResponse(
  header: HeaderEncoder,
  fields: HeaderFields,
  response: DeleteRangeResponse<KvList>,
): Message {
  const pieces = isLong(response.prevKvs) ? new Pieces() : undefined;
  writer.elementBytes(1, headerContent(header, fields));
  writeOp({ type: 'delete-range', response }, pieces);
  return pieces?.finish() ?? writer.finish();
}

/**
 * Encodes a TxnResponse. As in etcd's applyTxn, each operation's header has only a revision, which is the one
 * before the transaction until an operation changes something. The header of a nested transaction is empty.
 */
export function encodeTxnResponse(
  header: HeaderEncoder,
  fields: HeaderFields,
  response: TxnResponse<KvList>,
): Message {
  const pieces = response.responses.some(hasLongList) ? new Pieces() : undefined;
  writer.elementBytes(1, headerContent(header, fields));
  writeTxn(response, fields.revision, !response.responses.some(hasChanged), pieces);
  return pieces?.finish() ?? writer.finish();
}

/**
 * Writes the operations' responses, and returns the updated `changed`. `changed` is true if an earlier
 * operation changed something, or if the whole transaction changes nothing. Headers then use `revision`
 * itself. `pieces` is set if an operation has a long list.
 */
function writeTxn(
  { succeeded, responses }: TxnResponse<KvList>,
  revision: number,
  changed: boolean,
  pieces: Pieces | undefined,
): boolean {
  let changedNow = changed;
  writer.bool(2, succeeded);
  for (const op of responses) {
    if (pieces === undefined || !hasLongList(op)) {
      const outer = writer.begin(3);
      const inner = writer.begin(opFields[op.type]);
      changedNow = writeTxnOp(op, revision, changedNow, undefined);
      writer.end(inner);
      writer.end(outer);
      continue;
    }
    pieces.flush();
    const own = new Pieces();
    changedNow = writeTxnOp(op, revision, changedNow, own);
    const content = own.finish();
    writer.fieldHeader(3, 1 + varintBytes(content.length) + content.length);
    writer.fieldHeader(opFields[op.type], content.length);
    pieces.add(content);
  }
  return changedNow;
}

/** Writes one operation's response with its header. The parameters and the result are those of `writeTxn`. */
function writeTxnOp(
  op: ResponseOp<KvList>,
  revision: number,
  changed: boolean,
  pieces: Pieces | undefined,
): boolean {
  const head = writer.begin(1);
  if (op.type === 'txn') {
    writer.end(head);
    return writeTxn(op.response, revision, changed, pieces);
  }
  const changedNow = changed || hasChanged(op);
  writer.int(3, changedNow ? revision : revision - 1);
  writer.end(head);
  writeOp(op, pieces);
  return changedNow;
}

function isLong(list: KvList): boolean {
  return 'runs' in list && list.length > copiedRunBytesMax.value;
}

function hasLongList(op: ResponseOp<KvList>): boolean {
  if (op.type === 'txn') return op.response.responses.some(hasLongList);
  return op.type !== 'put' && isLong(op.type === 'range' ? op.response.kvs : op.response.prevKvs);
}

/** Writes a list of kvs. Runs already have their field number. */
function writeKvs(field: number, list: KvList, pieces: Pieces | undefined): void {
  if (!('runs' in list)) for (const kv of list) writer.elementBytes(field, encodeKeyValue(kv));
  else if (pieces === undefined) for (const run of list.runs) writer.literal(run);
  else pieces.add({ pieces: list.runs, length: list.length });
}

function hasChanged(op: ResponseOp<KvList>): boolean {
  switch (op.type) {
    case 'range':
      return false;
    case 'put':
      return true;
    case 'delete-range':
      return op.response.deleted > 0;
    case 'txn':
      return op.response.responses.some(hasChanged);
  }
}

const opFields = { range: 1, put: 2, 'delete-range': 3, txn: 4 } as const;

function writeOp(op: Exclude<ResponseOp<KvList>, { type: 'txn' }>, pieces: Pieces | undefined): void {
  switch (op.type) {
    case 'range': {
      const { kvs, count, more } = op.response;
      writeKvs(kvsField, kvs, pieces);
      writer.bool(3, more);
      writer.int(4, count);
      return;
    }
    case 'put':
      if (op.response.prevKv !== undefined) writer.elementBytes(2, encodeKeyValue(op.response.prevKv));
      return;
    case 'delete-range':
      writer.int(2, op.response.deleted);
      writeKvs(prevKvsField, op.response.prevKvs, pieces);
  }
}

function headerContent(header: HeaderEncoder, fields: HeaderFields): Uint8Array {
  return header.headerOnly(fields.revision, fields.raftTerm).subarray(2);
}

// ── Watch ─────────────────────────────────────────────────────────────────────────────────────────

export interface WatchResponseHead {
  readonly watchId: WatchId;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compactRevision?: number;
  readonly cancelReason?: string;
  readonly fragment?: boolean;
}

const watchEventsTag = 11 * 8 + 2;

/** Encodes a WatchResponse without events. */
export function encodeWatchNotice(
  header: HeaderEncoder,
  fields: HeaderFields,
  head: WatchResponseHead,
): Uint8Array {
  writer.elementBytes(1, headerContent(header, fields));
  writer.exact(2, head.watchId);
  writer.bool(3, head.created ?? false);
  writer.bool(4, head.canceled ?? false);
  writer.int(5, head.compactRevision ?? 0);
  writer.string(6, head.cancelReason ?? '');
  writer.bool(7, head.fragment ?? false);
  return writer.finish();
}

/** Encodes the `events` field of a WatchResponse, so that all watchers of these events can share it. */
export function encodeEvents(events: readonly StoreEvent[]): Uint8Array {
  let length = 0;
  for (const { encoded } of events) length += 1 + varintBytes(encoded.length) + encoded.length;
  const bytes = slab.take(length);
  let at = 0;
  for (const { encoded } of events) {
    bytes[at] = watchEventsTag;
    at = putVarint(bytes, at + 1, encoded.length);
    bytes.set(encoded, at);
    at += encoded.length;
  }
  return bytes;
}

/**
 * Encodes the fields before the events in a WatchResponse: the header, the watch ID and the fragment flag.
 */
export function encodeWatchHead(
  header: HeaderEncoder,
  fields: HeaderFields,
  watchId: WatchId,
  fragment: boolean,
): Uint8Array {
  if (typeof watchId === 'bigint' || watchId < 0) {
    return encodeWatchNotice(header, fields, { watchId, fragment });
  }
  const bytes = slab.take(
    header.length(fields.revision, fields.raftTerm) +
      (watchId === 0 ? 0 : 1 + varintBytes(watchId)) +
      (fragment ? 2 : 0),
  );
  let at = header.write(bytes, 0, fields.revision, fields.raftTerm);
  if (watchId !== 0) {
    bytes[at] = 2 * 8;
    at = putVarint(bytes, at + 1, watchId);
  }
  if (fragment) {
    bytes[at] = 7 * 8;
    bytes[at + 1] = 1;
  }
  return bytes;
}

// ── Decoders for clients ──────────────────────────────────────────────────────────────────────────

/** A decoded ResponseHeader. */
export interface DecodedHeader {
  readonly clusterId: string;
  readonly memberId: string;
  readonly revision: Revision;
  readonly raftTerm: number;
}

export function readHeader(reader: ProtoReader): DecodedHeader {
  let clusterId = 0n;
  let memberId = 0n;
  let at = 0;
  let raftTerm = 0;
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 1) clusterId = reader.uint64Big();
    else if (field === 2) memberId = reader.uint64Big();
    else if (field === 3) at = reader.int64();
    else if (field === 4) raftTerm = reader.int64();
    else reader.skip();
  }
  return {
    clusterId: clusterId.toString(16),
    memberId: memberId.toString(16),
    revision: revision(at),
    raftTerm,
  };
}

const noHeader: DecodedHeader = { clusterId: '0', memberId: '0', revision: revision(0), raftTerm: 0 };

/** A response with its header. */
export type WithHeader<T> = T & { readonly header: DecodedHeader };

export function decodeRangeResponse(bytes: Uint8Array): WithHeader<RangeResponse> {
  return readRange(new ProtoReader(bytes));
}

function readRange(reader: ProtoReader): WithHeader<RangeResponse> {
  let header = noHeader;
  const kvs: KeyValue[] = [];
  let more = false;
  let count = 0;
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 1) header = readHeader(reader.message());
    else if (field === 2) kvs.push(readKeyValue(reader.bytes()));
    else if (field === 3) more = reader.bool();
    else if (field === 4) count = reader.int64();
    else reader.skip();
  }
  return { header, kvs, more, count };
}

/** Decodes a KeyValue from a response, which unlike a stored record always includes its mod revision. */
export function readKeyValue(bytes: Uint8Array): KeyValue {
  const reader = new ProtoReader(bytes);
  let modRevision = 0;
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 3) modRevision = reader.int64();
    else reader.skip();
  }
  return decodeKeyValue(bytes, modRevision);
}

export function decodePutResponse(bytes: Uint8Array): WithHeader<PutResponse> {
  return readPut(new ProtoReader(bytes));
}

function readPut(reader: ProtoReader): WithHeader<PutResponse> {
  let header = noHeader;
  let prevKv: KeyValue | undefined;
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 1) header = readHeader(reader.message());
    else if (field === 2) prevKv = readKeyValue(reader.bytes());
    else reader.skip();
  }
  return { header, ...(prevKv !== undefined && { prevKv }) };
}

export function decodeDeleteRangeResponse(bytes: Uint8Array): WithHeader<DeleteRangeResponse> {
  return readDeleteRange(new ProtoReader(bytes));
}

function readDeleteRange(reader: ProtoReader): WithHeader<DeleteRangeResponse> {
  let header = noHeader;
  let deleted = 0;
  const prevKvs: KeyValue[] = [];
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 1) header = readHeader(reader.message());
    else if (field === 2) deleted = reader.int64();
    else if (field === 3) prevKvs.push(readKeyValue(reader.bytes()));
    else reader.skip();
  }
  return { header, deleted, prevKvs };
}

export function decodeTxnResponse(bytes: Uint8Array): WithHeader<TxnResponse> {
  return readTxn(new ProtoReader(bytes));
}

function readTxn(reader: ProtoReader): WithHeader<TxnResponse> {
  let header = noHeader;
  let succeeded = false;
  const responses: ResponseOp[] = [];
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 1) header = readHeader(reader.message());
    else if (field === 2) succeeded = reader.bool();
    else if (field === 3) {
      const op = readResponseOp(reader.message());
      if (op !== undefined) responses.push(op);
    } else reader.skip();
  }
  return { header, succeeded, responses };
}

function readResponseOp(reader: ProtoReader): ResponseOp | undefined {
  let op: ResponseOp | undefined;
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 1) op = { type: 'range', response: readRange(reader.message()) };
    else if (field === 2) op = { type: 'put', response: readPut(reader.message()) };
    else if (field === 3) op = { type: 'delete-range', response: readDeleteRange(reader.message()) };
    else if (field === 4) op = { type: 'txn', response: readTxn(reader.message()) };
    else reader.skip();
  }
  return op;
}

export function decodeCompactionResponse(bytes: Uint8Array): WithHeader<object> {
  const reader = new ProtoReader(bytes);
  let header = noHeader;
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 1) header = readHeader(reader.message());
    else reader.skip();
  }
  return { header };
}

export interface DecodedWatchResponse {
  readonly header: DecodedHeader;
  readonly watchId: WatchId;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly compactRevision: number;
  readonly cancelReason: string;
  readonly fragment: boolean;
  readonly events: readonly Event[];
}

export function decodeWatchResponse(bytes: Uint8Array): DecodedWatchResponse {
  const reader = new ProtoReader(bytes);
  let header = noHeader;
  let watchId: WatchId = 0;
  let created = false;
  let canceled = false;
  let compactRevision = 0;
  let cancelReason = '';
  let fragment = false;
  const events: Event[] = [];
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 1) header = readHeader(reader.message());
    else if (field === 2) watchId = reader.int64Exact();
    else if (field === 3) created = reader.bool();
    else if (field === 4) canceled = reader.bool();
    else if (field === 5) compactRevision = reader.int64();
    else if (field === 6) cancelReason = reader.string();
    else if (field === 7) fragment = reader.bool();
    else if (field === 11) events.push(readEvent(reader.message()));
    else reader.skip();
  }
  return { header, watchId, created, canceled, compactRevision, cancelReason, fragment, events };
}

function readEvent(reader: ProtoReader): Event {
  let type: Event['type'] = 'put';
  let kv: KeyValue = readKeyValue(new Uint8Array(0));
  let prevKv: KeyValue | undefined;
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 1) type = reader.int32() === 1 ? 'delete' : 'put';
    else if (field === 2) kv = readKeyValue(reader.bytes());
    else if (field === 3) prevKv = readKeyValue(reader.bytes());
    else reader.skip();
  }
  return { type, kv, ...(prevKv !== undefined && { prevKv }) };
}
