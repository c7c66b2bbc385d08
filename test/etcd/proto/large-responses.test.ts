import { expect, it } from 'vitest';

import { concatBytes } from '../../../src/base/bytes.ts';
import { jsonChunks, jsonText } from '../../../src/etcd/proto/json-chunks.ts';
import * as pb from '../../../src/etcd/proto/rpc.ts';
import { HeaderEncoder } from '../../../src/etcd/wire/header.ts';
import { encodeTxnResponse } from '../../../src/etcd/wire/responses.ts';
import type { Message } from '../../../src/grpc/message.ts';
import { decodedKvs, EncodedKvs, type KvFormat } from '../../../src/mvcc/kv-format.ts';
import { finish, unlimited } from '../../../src/mvcc/slices.ts';
import { Store } from '../../../src/mvcc/store.ts';
import type { KvList, RequestOp } from '../../../src/mvcc/types.ts';

const all = { key: 'k', rangeEnd: 'l' };
const nested: RequestOp[] = [
  { type: 'range', request: { ...all, limit: 2 } },
  { type: 'delete-range', request: { ...all, prevKv: true } },
];
const success: RequestOp[] = [
  { type: 'range', request: all },
  { type: 'txn', request: { compare: [], success: nested, failure: [] } },
  { type: 'put', request: { key: 'x', value: new Uint8Array(1) } },
  { type: 'range', request: all },
];

function respond(format: KvFormat<KvList>): Message {
  const store = new Store();
  for (let i = 0; i < 600; i++) store.put({ key: `k${i}`, value: new Uint8Array(i % 300).fill(i) });
  const result = finish(store.txnInSlices({ compare: [], success, failure: [] }, format, unlimited));
  if (!result.ok) throw new Error(result.error.code);
  return encodeTxnResponse(
    new HeaderEncoder('c1', 'a'),
    { revision: store.revision, raftTerm: 2 },
    result.value,
  );
}

it('a transaction with long lists is encoded in pieces, to the same bytes', () => {
  const inPieces = respond(new EncodedKvs());
  if (inPieces instanceof Uint8Array) throw new Error('expected pieces');
  expect(Buffer.compare(concatBytes(inPieces.pieces), respond(decodedKvs) as Uint8Array)).toBe(0);
});

it('a response above the size limit has its true length, but does not retain its contents', () => {
  const dropped = respond(new EncodedKvs(1000));
  expect(dropped.length).toBe(respond(decodedKvs).length);
  expect('pieces' in dropped && concatBytes(dropped.pieces).length).toBeLessThan(dropped.length / 2);
});

it.each([1, 100, 5000])('JSON in chunks of %i bytes equals JSON of the whole message', (chunkBytes) => {
  const message = respond(new EncodedKvs());
  const chunks = [...jsonChunks(pb.TxnResponse, message, chunkBytes)];
  expect(chunks.join('') === jsonText(pb.TxnResponse, message)).toBe(true);
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(4 * chunkBytes + 1000);
});
