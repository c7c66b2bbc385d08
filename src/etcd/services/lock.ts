import { emptyBytes } from '../../base/bytes.ts';
import { byteStringOf, bytesOfByteString } from '../../base/protobuf.ts';
import type { GrpcMethods, ServerCall } from '../../grpc/service.ts';
import type { Key, LeaseId } from '../../mvcc/types.ts';
import { EtcdError, fromMvccError } from '../errors.ts';
import * as pb from '../proto/concurrency.ts';
import { clientSideMethod, enterQueue, firstOf, entryOf, PrefixQueue, signalOf } from './prefix-queue.ts';
import type { ServiceContext } from './service.ts';

/**
 * Returns the methods of v3lockpb.Lock. Callers queue under the lock's name, and the first holds the lock
 * until its key is deleted.
 */
export function lockService(context: ServiceContext): GrpcMethods {
  const { member } = context;

  const lock = clientSideMethod(context, pb.LockRequest, pb.LockResponse, async ({ name, lease }, call) => {
    const queue = new PrefixQueue(context, call, byteStringOf(name));
    const session = await queue.session(lease as LeaseId);
    const key = queue.keyOf(session);
    const entered = await queue.txn(
      enterQueue(key, emptyBytes, session, [{ type: 'range', request: queue.headRequest() }]),
    );
    const entry = entryOf(key, entered);
    const response = { key: bytesOfByteString(key) };
    if (firstOf(entered.responses[1]).createRevision === entry.revision) {
      return { body: response, header: entered.header };
    }
    try {
      await queue.waitFor(entry, signalOf(call));
    } catch (error) {
      leave(call, key);
      throw error;
    }
    // The lease may have expired during the wait, which deletes the key (found by Jepsen in 2020).
    const own = await queue.get(key);
    if (own.kv === undefined) throw new EtcdError('unknown', 'mutex: session is expired');
    return { body: response, header: own.header };
  });

  const unlock = clientSideMethod(context, pb.UnlockRequest, pb.UnlockResponse, async ({ key }, call) => {
    if (key.length === 0) throw fromMvccError('key-not-provided');
    return { header: await remove(call, byteStringOf(key)) };
  });

  function remove(call: ServerCall, key: Key): ReturnType<typeof member.propose> {
    return member.propose({ type: 'delete-range', request: { key } }, { auth: context.authenticate(call) });
  }

  /**
   * Removes the key of a caller that gave up waiting. If this fails, the key is deleted when its lease
   * expires.
   */
  function leave(call: ServerCall, key: Key): void {
    const ignore = (): void => {};
    try {
      remove(call, key).then(ignore, ignore);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
    }
  }

  return new Map([
    ['/v3lockpb.Lock/Lock', lock],
    ['/v3lockpb.Lock/Unlock', unlock],
  ]);
}
