import { encodeUtf8, decodeUtf8 } from '../../../src/base/bytes.ts';
import type { EtcdClient, Event, KeyValue, LeaseId } from '../../../src/etcd/client/client.ts';
import { EtcdError } from '../../../src/etcd/errors.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Change, Effect, History, Outcome } from './history.ts';

/** The prefix of all keys that a soak run writes. */
export const prefix = 'soak/';
/**
 * There are few shared keys, so that writers conflict. Leased keys are private to each worker, because a
 * single delete of one would look like the end of a lease.
 */
const sharedKeys = 16;
const keysPerLease = 3;
/**
 * The padding of values. It is usually small, but occasionally large enough to fill log segments and backend
 * pages.
 */
const paddingChars = { usual: 200, large: 40_000, largeChance: 0.01 };
/** The pause after a failed call, so that clients do not call a dead cluster in a tight loop. */
const retryMillis = 5;
const leaseNotFound = 'etcdserver: requested lease not found';

export const leaseTtlSeconds = 2;

/** Converts an event for the checker, keeping only the name part of its value. */
export function changeOf({ type, kv }: Event): Change {
  const { key, value, lease, modRevision, createRevision, version } = kv;
  return { type, key, value: nameOf(value), lease, modRevision, createRevision, version };
}

export function heldChange(kv: KeyValue): Change {
  return changeOf({ type: 'put', kv });
}

function nameOf(value: Uint8Array): string {
  const text = decodeUtf8(value);
  const at = text.indexOf(' ');
  return at < 0 ? text : text.slice(0, at);
}

/**
 * A client that makes one call at a time until it is paused. It records every request and response in the
 * history.
 */
export class Worker {
  readonly #name: string;
  readonly #etcd: EtcdClient;
  readonly #history: History;
  readonly #random: RandomStream;
  /** The last modification revision that it saw for each key. */
  readonly #seen = new Map<string, number>();
  #values = 0;
  #lease: LeaseId | undefined;
  #running = false;
  #idle: Promise<void> = Promise.resolve();

  constructor(name: string, etcd: EtcdClient, history: History, random: RandomStream) {
    this.#name = name;
    this.#etcd = etcd;
    this.#history = history;
    this.#random = random;
  }

  /** Starts making calls. `onViolation` is called at once for a response that can never be correct. */
  run(onViolation: (error: unknown) => void): void {
    this.#running = true;
    this.#idle = this.#work().catch(onViolation);
  }

  /** Stops making calls, and resolves when the last one has finished. */
  async pause(): Promise<void> {
    this.#running = false;
    await this.#idle;
  }

  async #work(): Promise<void> {
    while (this.#running) {
      const roll = this.#random.integer(100);
      const key = `${prefix}${this.#random.integer(sharedKeys).toString(16)}`;
      const succeeded =
        roll < 45
          ? await this.#put(key)
          : roll < 55
            ? await this.#delete(key)
            : roll < 75
              ? await this.#compareAndPut(key)
              : roll < 88
                ? await this.#get(key)
                : await this.#useLease();
      if (!succeeded) await sleep(retryMillis);
    }
  }

  #value(): { readonly name: string; readonly bytes: Uint8Array } {
    const name = `${this.#name}-${++this.#values}`;
    const { usual, large, largeChance } = paddingChars;
    const length = this.#random.integer(this.#random.chance(largeChance) ? large : usual);
    return { name, bytes: encodeUtf8(`${name} ${'.'.repeat(length)}`) };
  }

  async #put(key: string, lease = 0n as LeaseId): Promise<boolean> {
    const { name, bytes } = this.#value();
    const effect: Effect = { type: 'put', key, value: name, lease };
    return this.#call([effect], undefined, async () => {
      const { header } = await this.#etcd.put({ key, value: bytes, lease });
      if (lease !== 0n) this.#history.leaseAlive(lease);
      this.#seen.set(key, header.revision);
      return { type: 'written', revision: header.revision, succeeded: true };
    });
  }

  async #delete(key: string): Promise<boolean> {
    return this.#call([{ type: 'delete', key }], undefined, async () => {
      const { header, deleted } = await this.#etcd.deleteRange({ key });
      this.#seen.set(key, 0);
      return { type: 'written', revision: header.revision, succeeded: deleted > 0 };
    });
  }

  /**
   * If the key is unchanged since this client last saw it, puts it and also puts or deletes another key.
   * Otherwise reads it.
   */
  async #compareAndPut(key: string): Promise<boolean> {
    const { name, bytes } = this.#value();
    const other = `${prefix}${this.#random.integer(sharedKeys).toString(16)}`;
    const modRevision = this.#seen.get(key) ?? 0;
    const put: Effect = { type: 'put', key, value: name, lease: 0n };
    const second = this.#value();
    const also: Effect | undefined =
      other === key
        ? undefined
        : this.#random.chance(0.3)
          ? { type: 'delete', key: other }
          : { type: 'put', key: other, value: second.name, lease: 0n };
    return this.#call(also === undefined ? [put] : [put, also], { key, modRevision }, async () => {
      const { header, succeeded, responses } = await this.#etcd.txn({
        compare: [{ key, target: 'mod', result: 'equal', modRevision }],
        success: [
          { type: 'put', request: { key, value: bytes } },
          ...(also === undefined
            ? []
            : also.type === 'delete'
              ? [{ type: 'delete-range', request: { key: other } } as const]
              : [{ type: 'put', request: { key: other, value: second.bytes } } as const]),
        ],
        failure: [{ type: 'range', request: { key } }],
      });
      const [found] = responses;
      const held = found?.type === 'range' ? found.response.kvs[0]?.modRevision : header.revision;
      this.#seen.set(key, held ?? 0);
      return { type: 'written', revision: header.revision, succeeded };
    });
  }

  async #get(key: string): Promise<boolean> {
    return this.#call([], undefined, async () => {
      const { header, kvs } = await this.#etcd.range({ key });
      const [kv] = kvs;
      this.#seen.set(key, kv?.modRevision ?? 0);
      const read = { type: 'read', revision: header.revision, key } as const;
      return kv === undefined ? read : { ...read, value: nameOf(kv.value) };
    });
  }

  async #useLease(): Promise<boolean> {
    const history = this.#history;
    const begunMillis = performance.now();
    const lease = this.#lease;
    try {
      if (lease === undefined) {
        const { id, ttlSeconds } = await this.#etcd.leaseGrant(leaseTtlSeconds);
        history.granted(id, begunMillis + ttlSeconds * 1000);
        this.#lease = id;
        return true;
      }
      const roll = this.#random.integer(10);
      if (roll < 6) {
        return await this.#put(`${prefix}${this.#name}/${this.#random.integer(keysPerLease)}`, lease);
      }
      if (roll < 8) {
        const ttlSeconds = await this.#etcd.leaseKeepAlive(lease);
        if (ttlSeconds > 0) {
          history.leaseAlive(lease);
          history.granted(lease, begunMillis + ttlSeconds * 1000);
        } else this.#leaseIsGone(lease);
        return true;
      }
      if (roll === 8) {
        history.revoking(lease);
        await this.#etcd.leaseRevoke(lease);
        history.revoked(lease);
        // Keep the ID for a few more calls, which must find that the lease is gone.
        return true;
      }
      // Abandon the lease, so that it expires.
      this.#lease = undefined;
      return true;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.message === leaseNotFound && lease !== undefined) this.#leaseIsGone(lease);
      return false;
    }
  }

  #leaseIsGone(lease: LeaseId): void {
    this.#lease = undefined;
    this.#history.leaseMissing(lease, performance.now());
  }

  /** Makes a call and records it. Reports whether it succeeded. */
  async #call(
    effects: readonly Effect[],
    compare: { readonly key: string; readonly modRevision: number } | undefined,
    send: () => Promise<Outcome>,
  ): Promise<boolean> {
    const end = this.#history.begin(compare === undefined ? { effects } : { effects, compare });
    try {
      end(await send());
      return true;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      // The outcome is also unknown if the client was closed or gave up after sending.
      end({ type: error.outcomeUnknown || error.code === 'canceled' ? 'unknown' : 'refused' });
      if (error.message === leaseNotFound && this.#lease !== undefined) this.#leaseIsGone(this.#lease);
      return false;
    }
  }
}

export function sleep(millis: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, millis));
}
