import type { Clock } from '../../platform/clock.ts';
import type { MemoryHolder, Sized } from '../requests/held-memory.ts';

/** The memory that every open response is assumed to hold. */
export const responseOverheadBytes = 8 * 1024;
/** A response is overdue if its client has read nothing for this long, or has been behind for the longer time. */
export const stalledMillis = 5_000;
const behindMillisMax = 60_000;

/** Sums the sizes of items, each once. */
class Holdings {
  bytes = 0;
  protected readonly references = new Map<Sized, number>();

  /** Returns whether the item is new. */
  add(item: Sized): boolean {
    const count = this.references.get(item) ?? 0;
    this.references.set(item, count + 1);
    if (count === 0) this.bytes += item.byteLength;
    return count === 0;
  }

  /** Returns whether that was the item's last reference. */
  remove(item: Sized): boolean {
    const count = this.references.get(item) ?? 0;
    if (count > 1) this.references.set(item, count - 1);
    else if (this.references.delete(item)) this.bytes -= item.byteLength;
    return count === 1;
  }
}

/** The responses of one user, or of a whole pool. */
export class AccountGroup extends Holdings {
  readonly accounts = new Set<ResponseAccount>();
  /** The last result of `largest`, which saves a search for each chunk while a large list is being read. */
  #large: ResponseAccount | undefined;

  /** Reports whether the group holds more than `bytesMax` beyond its largest response. */
  exceeds(bytesMax: number): boolean {
    return this.bytes - (this.#large?.bytes ?? 0) > bytesMax && this.bytes - this.largest().bytes > bytesMax;
  }

  largest(): ResponseAccount {
    return (this.#large = [...this.accounts].reduce((a, b) => (b.bytes > a.bytes ? b : a)));
  }

  /** Returns the response that has waited longest for its client, or the newest if none waits. */
  slowest(): ResponseAccount {
    return [...this.accounts].reduce((a, b) => (a.waitingSinceMillis < b.waitingSinceMillis ? a : b));
  }

  overdue(): ResponseAccount | undefined {
    return [...this.accounts].find(({ isOverdue }) => isOverdue);
  }
}

interface AccountEvents {
  grew(): void;
  /** Called after `closed` if the response must be broken off. */
  evicted(): void;
  closed(): void;
}

/** The memory that one response holds, which also counts for its owner and its pool. */
export class ResponseAccount extends Holdings implements MemoryHolder {
  readonly owner: AccountGroup;
  readonly #pool: AccountGroup;
  readonly clock: Clock;
  /** Undefined once the account is closed, so that it no longer retains the response. */
  #events: AccountEvents | undefined;
  #behindSinceMillis = 0;
  #readAtMillis = 0;

  constructor(clock: Clock, owner: AccountGroup, pool: AccountGroup, events: AccountEvents) {
    super();
    this.owner = owner;
    this.#pool = pool;
    this.clock = clock;
    this.#events = events;
    owner.accounts.add(this);
    pool.accounts.add(this);
    this.hold({ byteLength: responseOverheadBytes });
  }

  get #isBehind(): boolean {
    return this.bytes > responseOverheadBytes;
  }

  /** Infinity if the client has read everything so far. */
  get waitingSinceMillis(): number {
    return this.#isBehind ? this.#readAtMillis : Infinity;
  }

  get isOverdue(): boolean {
    const dueMillis = Math.min(this.#readAtMillis + stalledMillis, this.#behindSinceMillis + behindMillisMax);
    return this.#isBehind && this.clock.monotonicMillis() >= dueMillis;
  }

  hold(item: Sized): void {
    if (this.#events === undefined) return;
    if (!this.#isBehind) this.#readAtMillis = this.#behindSinceMillis = this.clock.monotonicMillis();
    if (!this.add(item) || !this.owner.add(item)) return;
    this.#pool.add(item);
    this.#events.grew();
  }

  release(item: Sized): void {
    if (this.remove(item)) this.#releaseFromGroups(item);
  }

  /** Records that the client has read a chunk. */
  progressed(): void {
    if (this.#isBehind) this.#readAtMillis = this.clock.monotonicMillis();
  }

  evict(): void {
    const events = this.#events;
    this.close();
    events?.evicted();
  }

  /** Releases everything. Idempotent. */
  close(): void {
    const events = this.#events;
    this.#events = undefined;
    for (const item of this.references.keys()) this.#releaseFromGroups(item);
    this.references.clear();
    this.bytes = 0;
    this.owner.accounts.delete(this);
    this.#pool.accounts.delete(this);
    events?.closed();
  }

  #releaseFromGroups(item: Sized): void {
    if (this.owner.remove(item)) this.#pool.remove(item);
  }
}
