import { RangeIndex } from './range-index.ts';
import {
  type DeleteRangeRequest,
  type Key,
  type MvccErrorCode,
  noLease,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from './types.ts';

/**
 * Validates requests without consulting the store (etcd's api/v3rpc/key.go). Each `check*` function returns
 * an error code, or undefined if the request is valid.
 */

/**
 * The maximum number of compares, or of operations per branch. A nested transaction gets what its parent
 * leaves.
 */
export const txnOpsMax = 128;

export function checkRange(request: RangeRequest): MvccErrorCode | undefined {
  return request.decodeError ?? (request.key === '' ? 'key-not-provided' : undefined);
}

export function checkPut(request: PutRequest): MvccErrorCode | undefined {
  if (request.key === '') return 'key-not-provided';
  if (request.ignoreValue === true && request.value.length > 0) return 'value-provided';
  if (request.ignoreLease === true && (request.lease ?? noLease) !== noLease) return 'lease-provided';
  return undefined;
}

export function checkDeleteRange(request: DeleteRangeRequest): MvccErrorCode | undefined {
  return request.key === '' ? 'key-not-provided' : undefined;
}

export function checkTxn(txn: TxnRequest, opsMax = txnOpsMax): MvccErrorCode | undefined {
  return (
    checkOps(txn, opsMax) ??
    (checkOverlap(txn.success) || checkOverlap(txn.failure) ? 'duplicate-key' : undefined)
  );
}

/** Reports whether neither branch of `txn` can write. Such a transaction needs no log entry. */
export function isReadOnly(txn: TxnRequest): boolean {
  return txn.success.every(opIsReadOnly) && txn.failure.every(opIsReadOnly);
}

function opIsReadOnly(op: RequestOp): boolean {
  return op.type === 'range' || (op.type === 'txn' && isReadOnly(op.request));
}

function checkOps(txn: TxnRequest, opsMax: number): MvccErrorCode | undefined {
  const ops = Math.max(txn.compare.length, txn.success.length, txn.failure.length);
  if (ops > opsMax) return 'too-many-ops';
  for (const compare of txn.compare) {
    if (compare.key === '') return 'key-not-provided';
  }
  for (const branch of [txn.success, txn.failure]) {
    for (const op of branch) {
      const invalid = checkOp(op, opsMax - ops);
      if (invalid !== undefined) return invalid;
    }
  }
  return undefined;
}

function checkOp(op: RequestOp, nestedOpsMax: number): MvccErrorCode | undefined {
  switch (op.type) {
    case 'range':
      return checkRange(op.request);
    case 'put':
      return checkPut(op.request);
    case 'delete-range':
      return checkDeleteRange(op.request);
    case 'txn':
      return checkOps(op.request, nestedOpsMax);
  }
}

/** The half-open range [from, end). */
type Span = readonly [from: Key, end: Key];

/** The keys that one branch may write. */
interface Footprint {
  readonly puts: Set<Key>;
  readonly deletes: Span[];
}

/**
 * Reports whether etcd finds that `ops` may put a key twice, or both put and delete it (checkIntervals in
 * api/v3rpc/key.go).
 *
 * etcd misses two cases, so a key can still change more than once in a revision. It treats a range end of
 * '\0' as an ordinary, smallest key. And it compares a nested transaction's puts only with the deletes of its
 * parent and of *earlier* siblings.
 */
function checkOverlap(ops: readonly RequestOp[]): boolean {
  return ops.length > 1 || ops[0]?.type === 'txn' ? footprintOf(ops) === undefined : false;
}

/** Returns the keys that `ops` may write, or undefined if two operations that can both run overlap. */
function footprintOf(ops: readonly RequestOp[]): Footprint | undefined {
  const deletes: Span[] = [];
  const deleted = new RangeIndex<void>();
  const addDelete = (span: Span): void => {
    deletes.push(span);
    deleted.add(span[0], span[1]);
  };
  for (const op of ops) {
    if (op.type === 'delete-range') addDelete(writtenSpan(op.request));
  }
  const puts = new Set<Key>();
  for (const op of ops) {
    if (op.type !== 'txn') continue;
    const success = footprintOf(op.request.success);
    const failure = footprintOf(op.request.failure);
    if (success === undefined || failure === undefined) return undefined;
    // Only one of the two branches runs, so they may overlap each other.
    const either = new Set([...success.puts, ...failure.puts]);
    if (!addPuts(puts, either, deleted)) return undefined;
    for (const span of [...success.deletes, ...failure.deletes]) addDelete(span);
  }
  for (const op of ops) {
    if (op.type === 'put' && !addPuts(puts, [op.request.key], deleted)) return undefined;
  }
  return { puts, deletes };
}

/** Adds keys to `puts`. Returns false if one is already put or deleted. */
function addPuts(puts: Set<Key>, added: Iterable<Key>, deleted: RangeIndex<void>): boolean {
  for (const key of added) {
    if (puts.has(key) || deleted.contains(key)) return false;
    puts.add(key);
  }
  return true;
}

/** Returns the literal span of a delete. Here, a range end of '\0' does not mean unbounded. */
function writtenSpan({ key, rangeEnd = '' }: DeleteRangeRequest): Span {
  return [key, rangeEnd === '' ? `${key}\0` : rangeEnd];
}
