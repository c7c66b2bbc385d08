import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { prefixEnd, type LeaseId } from '../../../src/etcd/client/client.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { guardedPrefix, lockPrefix } from '../../checks/checkers/mutual-exclusion.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { LeaseHolder } from './leases.ts';
import {
  actorsNamed,
  clientSchema,
  Session,
  type ClientKind,
  type Workload,
  type WorkloadContext,
} from './workload.ts';

/**
 * Clients that acquire locks and write the guarded keys, using etcd's recipe (client/v3/concurrency). Each
 * creates a leased key under the lock's prefix, and the oldest key holds the lock. An election is the same
 * with a longer hold. Guarded writes are fenced by a transaction that requires the holder's key to still
 * exist.
 */
export interface LockWorkload {
  readonly holders: number;
  /** Number of locks. Defaults to 1. */
  readonly locks?: number;
  readonly client?: ClientKind;
}

const ttlSeconds = 2;
const pollMillis = 100;
const waitMillisMax = 8000;
const writesPerHoldMax = 4;

export const lockWorkload: Workload = {
  name: 'lock',
  schema: objectSchema(
    {
      holders: { type: 'integer', minimum: 1, maximum: 100 },
      locks: { type: 'integer', minimum: 1 },
      client: clientSchema,
    },
    ['holders'],
  ),
  actors: (value) => {
    const workload = value as LockWorkload;
    return actorsNamed('locker', workload.holders, (platform, context) =>
      runLocker(platform, context, workload),
    );
  },
};

async function runLocker(
  platform: Platform,
  context: WorkloadContext,
  { locks = 1, client }: LockWorkload,
): Promise<void> {
  const { clock, random } = platform;
  const session = new Session(platform, context, client);
  const leases = new LeaseHolder(session, context);
  for (let round = 0; !context.stopped(); round++) {
    await clock.sleep(random.float() * 300);
    const name = `${lockPrefix}${random.integer(locks)}/`;
    const lease = await leases.grant(ttlSeconds);
    if (lease === undefined) continue;
    await lockAndWrite(platform, context, session, leases, { name, lease, turn: round });
    // Revoking the lease deletes the key, whatever the outcome of the attempt was.
    await leases.revoke(lease);
    session.disconnect();
  }
}

async function lockAndWrite(
  platform: Platform,
  context: WorkloadContext,
  session: Session,
  leases: LeaseHolder,
  { name, lease, turn: round }: { readonly name: string; readonly lease: LeaseId; readonly turn: number },
): Promise<void> {
  const { clock, random, hostname } = platform;
  const { bus } = context;
  const key = `${name}${hostname}.${round}`;
  const holder = `${hostname}.${round}`;
  const created = await session.request((etcd) =>
    etcd.txn({
      compare: [{ key, target: 'create', result: 'equal', createRevision: 0 }],
      success: [{ type: 'put', request: { key, value: encodeUtf8(holder), lease } }],
      failure: [],
    }),
  );
  if (created === undefined || !created.succeeded) return;
  const fence = created.header.revision;
  if (!(await awaitLock(platform, session, leases, name, fence, lease))) return;
  bus.emit({ type: 'lock-acquired', lock: name, holder, key, fence });
  const guarded = `${guardedPrefix}${name.slice(lockPrefix.length, -1)}`;
  const writes = 1 + random.integer(writesPerHoldMax);
  for (let i = 0; i < writes; i++) {
    const value = encodeUtf8(`${fence} ${session.newValue()}`);
    const written = await session.request((etcd) =>
      etcd.txn({
        compare: [{ key, target: 'create', result: 'equal', createRevision: fence }],
        success: [{ type: 'put', request: { key: guarded, value } }],
        failure: [],
      }),
    );
    if (written !== undefined && !written.succeeded) break;
    await clock.sleep(random.float() * 200);
  }
  bus.emit({ type: 'lock-released', lock: name, holder });
  await session.request((etcd) => etcd.deleteRange({ key }));
}

/** Waits until no key older than this client's exists. Returns false on timeout or if the lease has ended. */
async function awaitLock(
  { clock }: Platform,
  session: Session,
  leases: LeaseHolder,
  name: string,
  fence: number,
  lease: LeaseId,
): Promise<boolean> {
  const deadline = clock.monotonicMillis() + waitMillisMax;
  for (let poll = 0; clock.monotonicMillis() < deadline; poll++) {
    const before = await session.request((etcd) =>
      etcd.range({ key: name, rangeEnd: prefixEnd(name), maxCreateRevision: fence }),
    );
    if (before !== undefined) {
      if (!before.kvs.some(({ createRevision }) => createRevision === fence)) return false;
      if (before.kvs.length === 1) return true;
    }
    if (poll % 5 === 4 && (await leases.keepAlive(lease)) === 0) return false;
    await clock.sleep(pollMillis);
  }
  return false;
}
