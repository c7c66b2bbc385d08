import { assert } from '../base/assert.ts';
import type { Brand } from '../base/brand.ts';

/** The store's main revision. It starts at 1 and increases with each transaction that changes something. */
export type Revision = Brand<number, 'Revision'>;

/** The largest revision that a store can hold. The key index needs one more bit of a safe integer. */
export const revisionMax = 2 ** 52 - 1;

export function revision(value: number): Revision {
  assert(Number.isSafeInteger(value) && value >= 0, () => `invalid revision ${value}`);
  return value as Revision;
}

/** A 64-bit lease ID, chosen by the client or the server. `noLease` means no lease. */
export type LeaseId = Brand<bigint, 'LeaseId'>;
export const noLease = 0n as LeaseId;

/**
 * A key as a *byte string*, with one UTF-16 code unit (0..255) per byte, so that `<` gives etcd's byte order
 * and a Map can hold it. ASCII keys such as `/registry/…` need no conversion.
 */
export type Key = string;

/** etcd's KeyValue. */
export interface KeyValue {
  readonly key: Key;
  readonly value: Uint8Array;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** The number of puts since the key was created, starting at 1. */
  readonly version: number;
  readonly lease: LeaseId;
}

/**
 * A range of keys in etcd's encoding: [key, rangeEnd). Without `rangeEnd` it is the single key. A `rangeEnd`
 * of '\0' means every key >= `key`, so '\0' for both means all keys.
 */
export interface KeyRange {
  readonly key: Key;
  readonly rangeEnd?: Key;
}

/** Returns the range end for all keys that start with `prefix`. */
export function prefixEnd(prefix: Key): Key {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const unit = prefix.charCodeAt(i);
    if (unit < 0xff) return prefix.slice(0, i) + String.fromCharCode(unit + 1);
  }
  return '\0';
}

export interface RangeRequest extends KeyRange {
  /** The maximum number of kvs to return. 0 or absent means no limit. */
  readonly limit?: number;
  /** The revision to read at. 0 or absent means the current one. */
  readonly revision?: number;
  readonly sort?: {
    readonly target: 'key' | 'version' | 'create' | 'mod' | 'value';
    /**
     * `none` sorts ascending. As in etcd, it considers only the first `limit` + 1 keys, unless there are
     * filters.
     */
    readonly order: 'none' | 'ascend' | 'descend';
  };
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
  /** Set by a caller that ignores `count`, so that the read can stop at the limit. It is not on the wire. */
  readonly withoutCount?: boolean;
  /** An error found while decoding. Validation reports it later, so that errors keep etcd's precedence. */
  readonly decodeError?: MvccErrorCode;
}

/** `List` is the form of the kvs in this and the other responses (kv-format.ts). */
export interface RangeResponse<List = readonly KeyValue[]> {
  readonly kvs: List;
  /** The number of keys in the range at that revision, regardless of `limit` and the filters. */
  readonly count: number;
  /** Whether `limit` truncated the result. */
  readonly more: boolean;
}

/** A RangeResponse whose kvs are still encoded. */
export interface RangeRecords {
  readonly records: readonly Uint8Array[];
  readonly count: number;
  readonly more: boolean;
}

/** A list of kvs as runs that are already encoded as a repeated field of a response. */
export interface KvRuns {
  readonly runs: readonly Uint8Array[];
  /** The total size of the runs in bytes. */
  readonly length: number;
  /** The number of kvs in the runs. */
  readonly kvCount: number;
  /** The last key, or '' if there is none. */
  readonly lastKey: Key;
}

/** A list of kvs in either of the forms that responses can be encoded from. */
export type KvList = readonly KeyValue[] | KvRuns;

/** A RangeResponse whose kvs are runs. */
export interface RangeRuns extends KvRuns {
  readonly count: number;
  readonly more: boolean;
}

export interface PutRequest {
  readonly key: Key;
  readonly value: Uint8Array;
  readonly lease?: LeaseId;
  readonly prevKv?: boolean;
  readonly ignoreValue?: boolean;
  readonly ignoreLease?: boolean;
}

export interface PutResponse {
  readonly prevKv?: KeyValue;
}

export interface DeleteRangeRequest extends KeyRange {
  readonly prevKv?: boolean;
}

export interface DeleteRangeResponse<List = readonly KeyValue[]> {
  readonly deleted: number;
  readonly prevKvs: List;
}

export type CompareResult = 'equal' | 'greater' | 'less' | 'not-equal';

export type Compare = KeyRange & { readonly result: CompareResult } & (
    | { readonly target: 'version'; readonly version: number }
    | { readonly target: 'create'; readonly createRevision: number }
    | { readonly target: 'mod'; readonly modRevision: number }
    | { readonly target: 'value'; readonly value: Uint8Array }
    | { readonly target: 'lease'; readonly lease: LeaseId }
  );

export type RequestOp =
  | { readonly type: 'range'; readonly request: RangeRequest }
  | { readonly type: 'put'; readonly request: PutRequest }
  | { readonly type: 'delete-range'; readonly request: DeleteRangeRequest }
  | { readonly type: 'txn'; readonly request: TxnRequest };

export type ResponseOp<List = readonly KeyValue[]> =
  | { readonly type: 'range'; readonly response: RangeResponse<List> }
  | { readonly type: 'put'; readonly response: PutResponse }
  | { readonly type: 'delete-range'; readonly response: DeleteRangeResponse<List> }
  | { readonly type: 'txn'; readonly response: TxnResponse<List> };

export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}

export interface TxnResponse<List = readonly KeyValue[]> {
  readonly succeeded: boolean;
  readonly responses: readonly ResponseOp<List>[];
}

export interface Event {
  readonly type: 'put' | 'delete';
  /** For a delete, only `key` and `modRevision` are meaningful. The value is empty and the version is 0. */
  readonly kv: KeyValue;
  readonly prevKv?: KeyValue;
}

/** The expected errors of the store. etcd/errors.ts maps them to etcd's messages and gRPC codes. */
export type MvccErrorCode =
  | 'key-not-provided'
  | 'key-not-found'
  | 'invalid-sort'
  | 'value-provided'
  | 'lease-provided'
  | 'too-many-ops'
  | 'duplicate-key'
  | 'compacted'
  | 'future-revision'
  | 'lease-not-found'
  | 'lease-exists'
  | 'lease-ttl-too-large';

export interface MvccError {
  readonly code: MvccErrorCode;
}
