import type { Message } from '../../grpc/message.ts';
import type { GrpcMethods, ServerCall } from '../../grpc/service.ts';
import { isSingleKey } from '../../mvcc/key-range.ts';
import { EncodedKvs } from '../../mvcc/kv-format.ts';
import { checkDeleteRange, checkPut, checkTxn, isReadOnly } from '../../mvcc/request-check.ts';
import type { KvList } from '../../mvcc/types.ts';
import { canceledError, fromMvccError, notSupportedForLearnerError, throwIfDenied } from '../errors.ts';
import type { Done, StoreRead } from '../member/etcd-server.ts';
import type { Applied, Request } from '../member/request.ts';
import {
  decodeCompactionRequest,
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeTxnRequest,
  type RangeCall,
} from '../wire/requests.ts';
import { encodeDeleteRangeResponse, encodePutResponse, encodeTxnResponse } from '../wire/responses.ts';
import { requireLeader } from './leader.ts';
import { RangeStream } from './range-stream.ts';
import { decodeCheckedRange, requireSendable, serveKey, serveRange } from './range.ts';
import { statusOf, unary, type ServiceContext } from './service.ts';

/** Returns the methods of etcdserverpb.KV. */
export function kvService(context: ServiceContext): GrpcMethods {
  const { member, header, options } = context;
  const currentHeader = (): { revision: number; raftTerm: number } => ({
    revision: member.store.revision,
    raftTerm: member.term,
  });

  /** Runs `then` once a linearizable read can be served, or immediately for a serializable read. */
  function whenReadable(call: ServerCall, serializable: boolean, then: () => void): void {
    const respond = (): void => {
      try {
        if (call.cancelled) throw canceledError();
        then();
      } catch (error) {
        call.fail(statusOf(error));
      }
    };
    const run = (): void => (call.whenSendable === undefined ? respond() : call.whenSendable(respond));
    if (serializable) run();
    else member.whenReadable({ ok: run, failed: (error) => call.fail(statusOf(error)) });
  }

  /** Replies with the message that a sliced read returns. */
  function replyWithRead(call: ServerCall, start: StoreRead<Message>): void {
    member.read(
      start,
      replier(call, (message) => message),
      call,
    );
  }

  /** Proposes a write, and replies with the result as encoded by `encode`. */
  function write<R extends Request>(
    call: ServerCall,
    request: R,
    encoded: Uint8Array,
    encode: (applied: Applied<R, KvList>) => Message,
  ): void {
    if (member.learner) throw notSupportedForLearnerError();
    requireLeader(member, call);
    const auth = context.authenticate(call);
    const format = request.type === 'put' ? undefined : new EncodedKvs();
    member.submit(request, { auth, encoded, format }, replier(call, encode));
  }

  const put = unary((bytes, call) => {
    const request = decodePutRequest(bytes);
    const rejection = checkPut(request);
    if (rejection !== undefined) throw fromMvccError(rejection);
    write(call, { type: 'put', request }, bytes, ({ response, revision, raftTerm }) =>
      encodePutResponse(header, { revision, raftTerm }, response),
    );
  });

  const range = unary((bytes, call) => {
    const request = decodeCheckedRange(member, bytes, call);
    const auth = context.authenticate(call);
    whenReadable(call, request.serializable ?? false, () => {
      // Only sliced reads wait while a leader's snapshot replaces the backend.
      if (isSingleKey(request) && !member.installing) call.reply(serveKey(context, auth, request));
      else replyWithRead(call, (_, budget) => serveRange(context, auth, request, budget));
    });
  });

  const deleteRange = unary((bytes, call) => {
    const request = decodeDeleteRangeRequest(bytes);
    const rejection = checkDeleteRange(request);
    if (rejection !== undefined) throw fromMvccError(rejection);
    write(call, { type: 'delete-range', request }, bytes, ({ response, revision, raftTerm }) =>
      encodeDeleteRangeResponse(header, { revision, raftTerm }, response),
    );
  });

  const txn = unary((bytes, call) => {
    const request = decodeTxnRequest(bytes);
    const rejection = checkTxn(request, options.txnOpsMax);
    if (rejection !== undefined) throw fromMvccError(rejection);
    if (!isReadOnly(request)) {
      write(call, { type: 'txn', request }, bytes, ({ response, revision, raftTerm }) =>
        encodeTxnResponse(header, { revision, raftTerm }, response),
      );
      return;
    }
    if (member.learner) throw notSupportedForLearnerError();
    requireLeader(member, call);
    const auth = context.authenticate(call);
    const serializable = [...request.success, ...request.failure].every(
      (op) => op.type === 'range' && (op.request as RangeCall).serializable === true,
    );
    const read: StoreRead<Message> = function* (store, budget) {
      throwIfDenied(member.auth.checkRequest({ type: 'txn', request }, auth, store));
      const fields = currentHeader();
      // A read-only txn changes nothing, so it runs on the local store without a log entry.
      const result = yield* store.txnInSlices(request, new EncodedKvs(), budget);
      if (!result.ok) throw fromMvccError(result.error.code);
      return encodeTxnResponse(header, fields, result.value);
    };
    whenReadable(call, serializable, () => replyWithRead(call, read));
  });

  const compact = unary((bytes, call) => {
    const { revision, physical } = decodeCompactionRequest(bytes);
    if (member.learner) throw notSupportedForLearnerError();
    requireLeader(member, call);
    const auth = context.authenticate(call);
    throwIfDenied(member.auth.checkAdmin(auth));
    member.submit(
      { type: 'compact', revision },
      { auth },
      {
        ok: ({ revision: applied, raftTerm }) => {
          const respond = (): void => call.reply(header.headerOnly(applied, raftTerm));
          if (physical) void member.compacted().then(respond);
          else respond();
        },
        failed: (error) => call.fail(statusOf(error)),
      },
    );
  });

  return new Map([
    ['/etcdserverpb.KV/Range', range],
    ['/etcdserverpb.KV/RangeStream', { open: (call: ServerCall) => new RangeStream(context, call) }],
    ['/etcdserverpb.KV/Put', put],
    ['/etcdserverpb.KV/DeleteRange', deleteRange],
    ['/etcdserverpb.KV/Txn', txn],
    ['/etcdserverpb.KV/Compact', compact],
  ]);
}

/** Returns the callbacks that end a call with a result, as encoded by `encode`, or with an error. */
function replier<T>(call: ServerCall, encode: (result: T) => Message): Done<T> {
  return {
    ok: (result) => {
      // This may run while entries are applied. A bug in the response must fail the call, not the member.
      try {
        call.reply(requireSendable(encode(result)));
      } catch (error) {
        call.fail(statusOf(error));
      }
    },
    failed: (error) => call.fail(statusOf(error)),
  };
}
