import { assert } from '../../base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { Slab } from '../../base/slab.ts';
import { EtcdError } from '../errors.ts';
import { decode, encode } from '../storage/codec.ts';
import type { Request, RequestAuth } from './request.ts';
import { decodeDeleteRangeRequest, decodePutRequest, decodeTxnRequest } from '../wire/requests.ts';
import { encodeDeleteRangeRequest, encodePutRequest, encodeTxnRequest } from '../wire/requests.ts';

/**
 * A Request as stored in the log. `incarnation` and `sequence` identify it uniquely, even across restarts, so
 * that the proposer can recognize it.
 */
export interface Proposal {
  readonly incarnation: number;
  readonly sequence: number;
  readonly auth: RequestAuth | undefined;
  readonly request: Request;
}

/** The exclusive upper bound of an incarnation, which is 48 random bits. */
export const incarnationMax = 2 ** 48;

/**
 * The kinds of payload. A log entry has this layout:
 * - byte 0: the kind. Put, delete-range and txn are etcd's protobuf messages. All other requests are msgpack.
 * - bytes 1 to 6: the incarnation.
 * - bytes 7 to 12: the sequence.
 * - byte 13: the length of the user name. If it is not 0, the name and a 6-byte auth revision follow.
 * - the payload.
 *
 * The three frequent requests are stored as the client sent them, so that they need not be encoded again.
 */
const kinds = { other: 0, put: 1, 'delete-range': 2, txn: 3 } as const;
const headerBytes = 14;
const userNameBytesMax = 255;

/** Returns the error if a log entry cannot hold the name of this user. */
export function checkUserName(name: string): EtcdError | undefined {
  if (encodeUtf8(name).length <= userNameBytesMax) return undefined;
  return new EtcdError('invalid-argument', `user name is too long: use at most ${userNameBytesMax} bytes`);
}

/** Entries leave the log in order, so the entries that share a slab are freed together. */
const slab = new Slab();

/** Encodes a proposal. `encoded`, if given, is the request's protobuf message. */
export function encodeProposal(
  incarnation: number,
  sequence: number,
  request: Request,
  auth: RequestAuth | undefined,
  encoded: Uint8Array | undefined,
): Uint8Array {
  const kind =
    request.type === 'put' || request.type === 'delete-range' || request.type === 'txn'
      ? kinds[request.type]
      : kinds.other;
  const payload = encoded ?? encodeRequest(request);
  // A certificate with an empty common name is anonymous.
  const user = auth === undefined || auth.username === '' ? undefined : encodeUtf8(auth.username);
  const userBytes = user === undefined ? 0 : user.length + 6;
  const bytes = slab.take(headerBytes + userBytes + payload.length);
  bytes[0] = kind;
  putUint48(bytes, 1, incarnation);
  putUint48(bytes, 7, sequence);
  if (user !== undefined) {
    assert(user.length <= userNameBytesMax, 'user name must have passed checkUserName');
    bytes[13] = user.length;
    bytes.set(user, headerBytes);
    putUint48(bytes, headerBytes + user.length, auth!.authRevision);
  }
  bytes.set(payload, headerBytes + userBytes);
  return bytes;
}

/** Decodes a proposal. The request's byte strings are views of `bytes`, not copies. */
export function decodeProposal(bytes: Uint8Array): Proposal {
  const userLength = bytes[13]!;
  let at = headerBytes;
  let auth: RequestAuth | undefined;
  if (userLength > 0) {
    const username = decodeUtf8(bytes.subarray(at, at + userLength));
    auth = { username, authRevision: uint48(bytes, at + userLength) };
    at += userLength + 6;
  }
  return {
    incarnation: uint48(bytes, 1),
    sequence: uint48(bytes, 7),
    auth,
    request: decodeRequest(bytes[0]!, bytes.subarray(at)),
  };
}

/** Reports whether a proposal is a put, a delete or a transaction, without decoding it. */
export function isKeyProposal(bytes: Uint8Array): boolean {
  return bytes[0] !== kinds.other;
}

function encodeRequest(request: Request): Uint8Array {
  switch (request.type) {
    case 'put':
      return encodePutRequest(request.request);
    case 'delete-range':
      return encodeDeleteRangeRequest(request.request);
    case 'txn':
      return encodeTxnRequest(request.request);
    default:
      return encode(request);
  }
}

function decodeRequest(kind: number, payload: Uint8Array): Request {
  switch (kind) {
    case kinds.put:
      return { type: 'put', request: decodePutRequest(payload) };
    case kinds['delete-range']:
      return { type: 'delete-range', request: decodeDeleteRangeRequest(payload) };
    case kinds.txn:
      return { type: 'txn', request: decodeTxnRequest(payload) };
    default:
      assert(kind === kinds.other, () => `unknown log entry kind ${kind}`);
      return decode<Request>(payload);
  }
}

function putUint48(bytes: Uint8Array, at: number, value: number): void {
  const high = Math.floor(value / 2 ** 32);
  bytes[at] = high >>> 8;
  bytes[at + 1] = high;
  bytes[at + 2] = value >>> 24;
  bytes[at + 3] = value >>> 16;
  bytes[at + 4] = value >>> 8;
  bytes[at + 5] = value;
}

function uint48(bytes: Uint8Array, at: number): number {
  const high = bytes[at]! * 256 + bytes[at + 1]!;
  const low =
    ((bytes[at + 2]! << 24) | (bytes[at + 3]! << 16) | (bytes[at + 4]! << 8) | bytes[at + 5]!) >>> 0;
  return high * 2 ** 32 + low;
}
