import { must } from '../../base/assert.ts';
import type { GrpcMethod, ServerCall } from '../../grpc/service.ts';
import { decodedKvs } from '../../mvcc/kv-format.ts';
import {
  type Event,
  type Key,
  type KeyRange,
  type KeyValue,
  type LeaseId,
  noLease,
  prefixEnd,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
  type TxnResponse,
} from '../../mvcc/types.ts';
import type { MessageType } from '../../grpc/message-type.ts';
import { canceledError, EtcdError, fromMvccError, throwIfDenied } from '../errors.ts';
import { awaitRead } from '../member/sliced-reads.ts';
import type { HeaderFields } from '../wire/responses.ts';
import { type MethodResult, tableMethod, currentHeader } from './unary-method.ts';
import { grantLease } from './lease.ts';
import { holdReadAccess } from './read-access.ts';
import type { ServiceContext } from './service.ts';

/**
 * The TTL of the lease that Lock and Campaign grant if the caller gives none (Go's concurrency.NewSession).
 */
const sessionTtlSeconds = 60;

/** A key in the queue, and the revision that created it. */
export interface QueueEntry {
  readonly key: Key;
  readonly revision: number;
}

/** The result of reading one key, and the revision at which it was read. */
export interface ReadResult {
  readonly kv: KeyValue | undefined;
  readonly header: HeaderFields;
}

/**
 * The queue behind Lock and Election (Go's client/v3/concurrency). It has one key per lease under `<name>/`,
 * ordered by create revision. Each waiter watches only its predecessor, so that a deletion wakes one waiter.
 * All reads and writes use the caller's permissions.
 */
export class PrefixQueue {
  readonly #context: ServiceContext;
  readonly #call: ServerCall;
  readonly #prefix: Key;

  constructor(context: ServiceContext, call: ServerCall, name: Key) {
    this.#context = context;
    this.#call = call;
    this.#prefix = `${name}/`;
  }

  /** Returns the key for a lease: the prefix and the lease ID in hexadecimal, as Go prints an int64. */
  keyOf(lease: LeaseId): Key {
    return this.#prefix + lease.toString(16);
  }

  /** Returns `lease`, or grants a new lease to the caller if it is `noLease`. */
  async session(lease: LeaseId): Promise<LeaseId> {
    if (lease !== noLease) return lease;
    const { body } = await grantLease(
      this.#context,
      { id: noLease, ttlSeconds: sessionTtlSeconds },
      this.#auth(),
    );
    return must(body?.ID) as LeaseId;
  }

  async txn(request: TxnRequest): Promise<TxnResponse & { readonly header: HeaderFields }> {
    const { response, revision, raftTerm } = await this.#context.member.propose(
      { type: 'txn', request },
      { auth: this.#auth() },
    );
    return { ...response, header: { revision, raftTerm } };
  }

  /** Reads a key linearizably. */
  get(key: Key): Promise<ReadResult> {
    return this.#first({ key });
  }

  /** Reads the first key in the queue. */
  head(): Promise<ReadResult> {
    return this.#first(this.headRequest());
  }

  headRequest(): RangeRequest {
    return this.#range({ sort: { target: 'create', order: 'ascend' }, limit: 1 });
  }

  /**
   * Resolves when no key older than `entry` is left in the queue. Rejects if `signal` aborts. The caller
   * should then check its own key, because its lease may have expired during the wait.
   */
  async waitFor(entry: QueueEntry, signal: AbortSignal): Promise<void> {
    if (entry.revision <= 1) return;
    const before = this.#range({
      sort: { target: 'create', order: 'descend' },
      limit: 1,
      maxCreateRevision: entry.revision - 1,
    });
    for (;;) {
      const { kv, header } = await this.#first(before);
      if (kv === undefined) return;
      await this.until({ key: kv.key }, header.revision, signal, ({ type }) => type === 'delete');
    }
  }

  /**
   * Watches `range` after `revision`, and resolves once `predicate` returns true. It is called once per
   * event, in order. Also resolves if the events were compacted, in which case the caller must read again.
   * Rejects if `signal` aborts, the member stops or the caller loses its access.
   */
  until(
    range: KeyRange,
    revision: number,
    signal: AbortSignal,
    predicate: (event: Event) => boolean,
  ): Promise<void> {
    const { member } = this.#context;
    if (signal.aborted) return Promise.reject(canceledError());
    return new Promise((resolve, reject) => {
      const releaseAccess = holdReadAccess(this.#context, this.#call, range, (error) =>
        end(() => reject(error)),
      );
      const watch = member.watch(
        { ...range, startRevision: revision + 1 },
        {
          created: () => {},
          events: (events) => {
            if (events.some(predicate)) end(resolve);
          },
          progress: () => {},
          closed: ({ compactRevision, reason }) =>
            end(compactRevision === undefined ? () => reject(new EtcdError('unavailable', reason)) : resolve),
        },
      );
      const aborted = (): void => end(() => reject(canceledError()));
      const end = (settle: () => void): void => {
        signal.removeEventListener('abort', aborted);
        releaseAccess();
        watch.cancel();
        settle();
      };
      signal.addEventListener('abort', aborted);
    });
  }

  /** Returns the key range of the queue. */
  range(): KeyRange {
    return { key: this.#prefix, rangeEnd: prefixEnd(this.#prefix) };
  }

  #range(request: Omit<RangeRequest, 'key' | 'rangeEnd'>): RangeRequest {
    return { ...this.range(), ...request };
  }

  async #first(request: RangeRequest): Promise<ReadResult> {
    const { member } = this.#context;
    await member.linearizableRead();
    throwIfDenied(member.auth.checkRead(request, this.#auth()));
    return await awaitRead(member, function* (store, budget) {
      const header = currentHeader(member);
      const result = yield* store.rangeInSlices(request, decodedKvs, budget);
      if (!result.ok) throw fromMvccError(result.error.code);
      return { kv: result.value.kvs[0], header };
    });
  }

  #auth(): ReturnType<ServiceContext['authenticate']> {
    return this.#context.authenticate(this.#call);
  }
}

/**
 * Builds the txn that creates `key` with the lease, or reads it if it exists. `extraOps` follow in both
 * branches.
 */
export function enterQueue(
  key: Key,
  value: Uint8Array,
  lease: LeaseId,
  extraOps: readonly RequestOp[],
): TxnRequest {
  return {
    compare: [{ key, target: 'create', createRevision: 0, result: 'equal' }],
    success: [{ type: 'put', request: { key, value, lease } }, ...extraOps],
    failure: [{ type: 'range', request: { key } }, ...extraOps],
  };
}

/** Returns the entry that the txn of `enterQueue` created or found. */
export function entryOf(
  key: Key,
  { succeeded, responses, header }: TxnResponse & { readonly header: HeaderFields },
): QueueEntry {
  if (succeeded) return { key, revision: header.revision };
  return { key, revision: firstOf(responses[0]).createRevision };
}

export function firstOf(response: TxnResponse['responses'][number] | undefined): KeyValue {
  return must(
    response?.type === 'range' ? response.response.kvs[0] : undefined,
    'range response must contain the key',
  );
}

/**
 * Builds a method that etcd implements as a client of its own store. There, client errors have no gRPC
 * status, so they are returned as `unknown` with their original text.
 */
export function clientSideMethod<Q extends object, S extends object>(
  context: ServiceContext,
  request: MessageType<Q>,
  response: MessageType<S>,
  handle: (request: Q, call: ServerCall) => Promise<MethodResult<S>>,
): GrpcMethod {
  return tableMethod(context, request, response, async (decoded, call) => {
    try {
      return await handle(decoded, call);
    } catch (error) {
      throw error instanceof EtcdError ? new EtcdError('unknown', error.message, { cause: error }) : error;
    }
  });
}

/** Returns a signal that aborts when the client cancels a unary call. */
export function signalOf(call: ServerCall): AbortSignal {
  const controller = new AbortController();
  if (call.cancelled) controller.abort();
  call.onCancelled = () => controller.abort();
  return controller.signal;
}
