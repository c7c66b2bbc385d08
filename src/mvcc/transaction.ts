import { err, ok, type Result } from '../base/result.ts';
import { evaluateCompares } from './compare.ts';
import { endOf } from './key-range.ts';
import type { Keyspace } from './keyspace.ts';
import { type KvFormat, kvsField } from './kv-format.ts';
import { RangeIndex } from './range-index.ts';
import { readRange } from './range-read.ts';
import { checkTxn } from './request-check.ts';
import type { RevisionWriter, StoreTotals } from './revision-writer.ts';
import type { Budget, Sliced } from './slices.ts';
import type {
  MvccError,
  MvccErrorCode,
  RangeRequest,
  RangeResponse,
  RequestOp,
  ResponseOp,
  TxnRequest,
  TxnResponse,
} from './types.ts';

/** The revisions that could be read when a request started. */
export interface Readable {
  readonly revision: number;
  /** -1 if the store was never compacted. */
  readonly compactRevision: number;
}

/** Checks that a revision can be read. 0 and negative values mean the current one. */
export function checkRevision(
  at: number,
  { revision, compactRevision }: Readable,
): MvccErrorCode | undefined {
  if (at <= 0) return undefined;
  if (at > revision) return 'future-revision';
  return at < compactRevision ? 'compacted' : undefined;
}

/** The parts of the store that a transaction uses. */
export interface TransactionParts {
  readonly keyspace: Keyspace;
  readonly writer: RevisionWriter;
  readonly totals: StoreTotals;
}

/** One execution of a TxnRequest. If it writes, the caller ends the revision afterwards. */
export class Transaction<List> {
  readonly #parts: TransactionParts;
  readonly #readable: Readable;
  readonly #format: KvFormat<List>;
  readonly #budget: Budget;
  /** The branch that each transaction takes, in operation order with parents before children. */
  readonly #path: boolean[] = [];
  /** The revision that ranges see. After the transaction's first write, it is the transaction's own. */
  #current: number;

  constructor(parts: TransactionParts, readable: Readable, format: KvFormat<List>, budget: Budget) {
    this.#parts = parts;
    this.#readable = readable;
    this.#format = format;
    this.#budget = budget;
    this.#current = readable.revision;
  }

  *run(request: TxnRequest): Sliced<Result<TxnResponse<List>, MvccError>> {
    // The operation limit is enforced before proposing. Members may have different limits, but must agree
    // here.
    let errorCode = checkTxn(request, Infinity);
    if (errorCode !== undefined) return err({ code: errorCode });
    yield* this.#choosePath(request);
    errorCode = this.#checkOperations(request);
    if (errorCode !== undefined) return err({ code: errorCode });
    this.#parts.totals.txns++;
    return ok(yield* this.#execute(request, this.#path.values()));
  }

  *#choosePath(txn: TxnRequest): Sliced<void> {
    const { keyspace } = this.#parts;
    const succeeded = yield* evaluateCompares(keyspace, txn.compare, this.#current, this.#budget);
    this.#path.push(succeeded);
    for (const op of succeeded ? txn.success : txn.failure) {
      if (op.type === 'txn') yield* this.#choosePath(op.request);
    }
  }

  /** Validates the operations that will run: first all puts and then all reads, as etcd does. */
  #checkOperations(txn: TxnRequest): MvccErrorCode | undefined {
    const { writer } = this.#parts;
    const deleted = new RangeIndex<void>();
    const errorCode = firstError(txn, this.#path.values(), (op) => {
      if (op.type === 'delete-range') deleted.add(op.request.key, endOf(op.request));
      if (op.type !== 'put') return undefined;
      return writer.checkPutKey(op.request, deleted) ?? writer.checkPutLease(op.request);
    });
    if (errorCode !== undefined) return errorCode;
    return firstError(txn, this.#path.values(), (op) => {
      if (op.type !== 'range') return undefined;
      const at = op.request.revision ?? 0;
      // Only inside a transaction, etcd takes a negative revision literally. It is compacted, except for -1
      // before the first compaction.
      return at < 0 && at < this.#readable.compactRevision ? 'compacted' : checkRevision(at, this.#readable);
    });
  }

  *#execute(txn: TxnRequest, path: IterableIterator<boolean>): Sliced<TxnResponse<List>> {
    const { writer } = this.#parts;
    const budget = this.#budget;
    const succeeded = path.next().value as boolean;
    const responses: ResponseOp<List>[] = [];
    for (const { type, request } of succeeded ? txn.success : txn.failure) {
      if (budget.isSpent) yield;
      if (type === 'put' || type === 'delete-range') this.#current = this.#readable.revision + 1;
      switch (type) {
        case 'range':
          responses.push({ type, response: yield* this.#range(request) });
          break;
        case 'put':
          responses.push({ type, response: writer.put(request, budget) });
          break;
        case 'delete-range':
          responses.push({ type, response: yield* writer.deleteRange(request, this.#format, budget) });
          break;
        case 'txn':
          responses.push({ type, response: yield* this.#execute(request, path) });
      }
    }
    return { succeeded, responses };
  }

  *#range(request: RangeRequest): Sliced<RangeResponse<List>> {
    const { keyspace, totals } = this.#parts;
    const format = this.#format;
    totals.ranges++;
    if (!format.isWanted) return { kvs: format.collect(kvsField).finish(), count: 0, more: false };
    return yield* readRange(keyspace, request, this.#current, format, this.#budget);
  }
}

function firstError(
  txn: TxnRequest,
  path: IterableIterator<boolean>,
  check: (op: RequestOp) => MvccErrorCode | undefined,
): MvccErrorCode | undefined {
  const succeeded = path.next().value as boolean;
  for (const op of succeeded ? txn.success : txn.failure) {
    const errorCode = op.type === 'txn' ? firstError(op.request, path, check) : check(op);
    if (errorCode !== undefined) return errorCode;
  }
  return undefined;
}
