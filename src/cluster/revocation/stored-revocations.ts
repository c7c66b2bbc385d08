import { encodeUtf8 } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import type { KeyValue } from '../../etcd/client/client.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { Store } from '../../mvcc/store.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { PollFailures } from '../poll-failures.ts';
import { serverNameOf, type ServerStore } from '../server/store.ts';
import type { HostRevocations } from './host-revocations.ts';
import {
  emptyList,
  isTime,
  parseObject,
  readList,
  withRevocation,
  type RevocationList,
} from './revocation-list.ts';

export const revocationsKey = '/drydock/revocations';
const writeAttemptsMax = defineLimit('cluster.revocation-attempts', 20, [3, 6]);
const retryMillis = 250;
/** The interval for checking the membership, whose changes cause no event. */
const pollMillis = 5000;
/** The interval for checking whether an agent can still end a hold. */
const holdPollMillis = 1000;
/** A removal that has not happened after this long has failed. */
const removalMillisMax = 60_000;

/** A removal that has begun. Any server completes its revocation, because the one that began it may crash or leave. */
export interface Removal {
  readonly id: string;
  readonly name: string;
  readonly includesNode: boolean;
  readonly atMillis: number;
}

/** The hold of restore-hold.ts. */
export interface Hold {
  readonly restoredAtMillis: number;
  /** Set if the snapshot has exactly one agent. */
  readonly hasSoleAgent?: true | undefined;
}

/** Reports whether the hold must continue. */
type IsAwaited = (hold: Hold) => Promise<boolean>;

interface Stored extends Pick<Hold, 'hasSoleAgent'> {
  readonly list: RevocationList;
  readonly removals: readonly Removal[];
  /** Set during the hold of restore-hold.ts. */
  readonly restoredAtMillis?: number | undefined;
}

const emptyRecord: Stored = { list: emptyList, removals: [] };

/** Records a hold in a store that is being restored. It keeps the rest of the record. */
export function storeHold(store: Store, { restoredAtMillis, hasSoleAgent }: Hold): void {
  const result = store.range({ key: revocationsKey });
  const found = result.ok ? result.value.kvs[0] : undefined;
  const held: Stored = {
    ...emptyRecord,
    ...(found && parseObject(found.value)),
    restoredAtMillis,
    hasSoleAgent,
  };
  store.put({ key: revocationsKey, value: encodeUtf8(JSON.stringify(held)) });
}

export function withRemovedServer(
  list: RevocationList,
  { name, includesNode, atMillis }: Removal,
): RevocationList {
  const next = withRevocation(list, atMillis, { kind: 'server', name, isBarred: true });
  return includesNode ? withRevocation(next, atMillis, { kind: 'node', name, isBarred: true }) : next;
}

/** Keeps a server's list and that in the store merged. All methods except `run` reject with EtcdError. */
export class StoredRevocations {
  /** The time of the restore, while this server knows of a hold. */
  restoredAtMillis: number | undefined;
  readonly #platform: Platform;
  readonly #store: ServerStore;
  readonly #host: HostRevocations;
  readonly #failures: PollFailures;

  constructor(platform: Platform, store: ServerStore, host: HostRevocations) {
    this.#platform = platform;
    this.#store = store;
    this.#host = host;
    this.#failures = new PollFailures(
      platform,
      'stored-revocations',
      'failed to synchronize the revocations with the store, retrying',
    );
  }

  /** Brings the host's list up to date with a linearizable read. */
  async refresh(): Promise<void> {
    this.#adopt((await this.#store.client.range({ key: revocationsKey })).kvs[0]);
  }

  /** Applies `change` atomically. It may be called several times. */
  async change(change: (list: RevocationList) => RevocationList): Promise<void> {
    await this.#update(async ({ list, removals }) => ({ list: change(list), removals }));
  }

  /** Stores the host's list and ends the hold, in one write. */
  async endHold(): Promise<void> {
    await this.#update(async (stored) => ({
      ...stored,
      restoredAtMillis: undefined,
      hasSoleAgent: undefined,
    }));
  }

  async beginRemoval(removal: Removal): Promise<void> {
    await this.#update(async ({ list, removals }) => ({
      list,
      removals: [...removals.filter(({ id }) => id !== removal.id), removal],
    }));
  }

  /** Revokes the servers whose removal has happened, and lifts the bar from the names of current servers (V4). */
  reconcile(): Promise<Stored> {
    return this.#update(async ({ list: current, removals }) => {
      let list = current;
      if (list.entries.length + removals.length === 0) return { list, removals };
      // The time is read first, so that a removal expires only if its member still existed at that time.
      const nowMillis = this.#platform.clock.wallMillis();
      // The members are read after the list, so they never include a server whose removal the list reflects.
      const members = await this.#store.administration.members();
      const pending = removals.filter(({ id }) => members.some((member) => member.id === id));
      for (const removal of removals) if (!pending.includes(removal)) list = withRemovedServer(list, removal);
      const names = new Set(members.map(serverNameOf));
      for (const entry of list.entries) {
        if (entry.isBarred && (entry.kind === 'server' || entry.kind === 'node') && names.has(entry.name))
          list = withRevocation(list, nowMillis, { ...entry, isBarred: false });
      }
      return { list, removals: pending.filter(({ atMillis }) => nowMillis - atMillis < removalMillisMax) };
    });
  }

  /**
   * Follows the store until `signal` aborts. Calls `caughtUp` after each linearizable read, and polls `isAwaited` during
   * a hold.
   */
  async run(caughtUp: () => void, isAwaited: IsAwaited, signal: AbortSignal): Promise<void> {
    const wakeup = new Wakeup(this.#platform.clock);
    const notify = (): void => wakeup.notify();
    let watch: { cancel(): void } | undefined;
    this.#host.listeners.add(notify);
    try {
      while (!signal.aborted) {
        watch ??= this.#store.client.watch(
          { key: revocationsKey },
          {
            created: notify,
            progress() {},
            events: (events) => {
              // The loop may be waiting for a quorum, which enforcement does not need.
              for (const { kv } of events)
                this.#host.adopt(readList(parseObject(kv.value)['list']) ?? emptyList);
              notify();
            },
            closed() {
              watch = undefined;
              notify();
            },
          },
        );
        const delayMillis = await this.#synchronize(caughtUp, isAwaited);
        if (watch === undefined) await this.#platform.clock.sleep(retryMillis, signal);
        else await wakeup.wait(delayMillis, signal);
      }
    } finally {
      this.#host.listeners.delete(notify);
      watch?.cancel();
    }
  }

  /** Returns the delay until the next call. */
  async #synchronize(caughtUp: () => void, isAwaited: IsAwaited): Promise<number> {
    try {
      this.#adopt((await this.#store.client.range({ key: revocationsKey, serializable: true })).kvs[0]);
      await this.#host.save();
      const { list, removals, restoredAtMillis, hasSoleAgent } = await this.reconcile();
      caughtUp();
      this.#failures.succeeded();
      if (removals.length > 0) return retryMillis;
      if (restoredAtMillis !== undefined) {
        if (!(await isAwaited({ restoredAtMillis, hasSoleAgent }))) await this.endHold();
        return holdPollMillis;
      }
      return list.entries.length > 0 ? pollMillis : Infinity;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      const mayBeTransient = error.code !== 'data-loss' && error.code !== 'resource-exhausted';
      this.#failures.failed(error.message, { mayBeTransient });
      return mayBeTransient ? retryMillis : pollMillis;
    }
  }

  async #update(change: (stored: Stored) => Promise<Stored>): Promise<Stored> {
    const { client } = this.#store;
    for (let attempt = 0; attempt < writeAttemptsMax.value; attempt++) {
      const [found] = (await client.range({ key: revocationsKey })).kvs;
      const stored = this.#adopt(found);
      const next = { ...stored, ...(await change({ ...stored, list: this.#host.list })) };
      const text = JSON.stringify(next);
      if (text === JSON.stringify(stored)) return next;
      const { succeeded } = await client.txn({
        compare: [
          { key: revocationsKey, target: 'mod', result: 'equal', modRevision: found?.modRevision ?? 0 },
        ],
        success: [{ type: 'put', request: { key: revocationsKey, value: encodeUtf8(text) } }],
        failure: [],
      });
      if (!succeeded) continue;
      this.#host.adopt(next.list);
      this.restoredAtMillis = next.restoredAtMillis;
      return next;
    }
    throw new EtcdError('unavailable', 'too many concurrent changes of the revocations');
  }

  #adopt(found: KeyValue | undefined): Stored {
    if (found === undefined) {
      this.restoredAtMillis = undefined;
      return emptyRecord;
    }
    const { list: value, removals, restoredAtMillis, hasSoleAgent } = parseObject(found.value);
    const list = readList(value);
    if (list === undefined || !Array.isArray(removals)) {
      throw new EtcdError(
        'data-loss',
        `cannot read ${revocationsKey} in the store: upgrade this server, or save that key and then delete it with etcdctl through --etcd-socket`,
      );
    }
    this.#host.adopt(list);
    this.restoredAtMillis = isTime(restoredAtMillis) ? restoredAtMillis : undefined;
    return {
      list,
      removals: removals as Removal[],
      restoredAtMillis: this.restoredAtMillis,
      ...(hasSoleAgent === true && { hasSoleAgent }),
    };
  }
}
