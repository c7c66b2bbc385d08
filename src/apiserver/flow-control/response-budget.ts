import type { Clock } from '../../platform/clock.ts';
import type { ResponseTransfer } from '../../platform/http.ts';
import type { Logger } from '../../platform/logger.ts';
import type { Platform } from '../../platform/platform.ts';
import type { User } from '../authentication/user.ts';
import { tenantOf } from '../limits/large-requests.ts';
import { AccountGroup, ResponseAccount } from './response-account.ts';

/** The part of a pool that one tenant may hold. */
const tenantShare = 1 / 4;
/** New reads may fill this part of a limit. The rest is for the watches and streams that are already open. */
const admittedShare = 3 / 4;
const logIntervalMillis = 10_000;

const systemGroups: ReadonlySet<string> = new Set([
  'system:masters',
  'system:nodes',
  'system:serviceaccounts:kube-system',
]);

interface Pool {
  readonly all: AccountGroup;
  readonly owners: Map<string, AccountGroup>;
  readonly ownerBytesMax: number;
}

/**
 * Bounds the memory of the responses that clients have not read yet. Unlike the store's UnreadResponses, it
 * knows their users.
 *
 * Invariants
 *   B1  The cluster's components and administrators have one pool and all other users another, so a tenant
 *       never displaces a component.
 *   B2  Apart from its largest response, each pool and each tenant is within its limit by the end of the
 *       current event loop iteration. A single list of any size can therefore be read.
 *   B3  A full pool takes memory from overdue responses, and then from the user that holds the most.
 */
export class ResponseBudget {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #poolBytesMax: number;
  readonly #system: Pool;
  readonly #tenants: Pool;
  /** The owners for which an enforcement is scheduled. */
  readonly #grown = new Set<AccountGroup>();
  #nextLogMillis = 0;

  constructor({ clock, logger }: Pick<Platform, 'clock' | 'logger'>, poolBytesMax: number) {
    this.#clock = clock;
    this.#logger = logger;
    this.#poolBytesMax = poolBytesMax;
    this.#system = { all: new AccountGroup(), owners: new Map(), ownerBytesMax: poolBytesMax };
    this.#tenants = { all: new AccountGroup(), owners: new Map(), ownerBytesMax: poolBytesMax * tenantShare };
  }

  get bytes(): number {
    return this.#system.all.bytes + this.#tenants.all.bytes;
  }

  /** Opens the account of a response. The caller must close it. */
  open(user: User, transfer: ResponseTransfer, discard: () => void): ResponseAccount {
    const { pool, name } = this.#placeOf(user);
    const owner = pool.owners.getOrInsertComputed(name, () => new AccountGroup());
    return new ResponseAccount(this.#clock, owner, pool.all, {
      grew: () => this.#enforceSoon(pool, owner),
      evicted: () => {
        this.#log(user);
        transfer.abort();
      },
      closed: () => {
        if (owner.accounts.size === 0) pool.owners.delete(name);
        discard();
      },
    });
  }

  /** Makes room for a new response. Returns false if that would break one that its user is still reading. */
  admit(user: User, account: ResponseAccount): boolean {
    const isAdmitted = this.#makeRoom(this.#placeOf(user).pool, account.owner, account);
    if (!isAdmitted) this.#log(user);
    return isAdmitted;
  }

  #placeOf(user: User): { readonly pool: Pool; readonly name: string } {
    const { name, groups } = user;
    if (name.startsWith('system:kube-') || groups.some((group) => systemGroups.has(group)))
      return { pool: this.#system, name };
    return { pool: this.#tenants, name: tenantOf(user) };
  }

  /** Evicts in a microtask, because an account grows while its watch is being notified or served. */
  #enforceSoon(pool: Pool, owner: AccountGroup): void {
    if (owner.bytes <= pool.ownerBytesMax && pool.all.bytes <= this.#poolBytesMax) return;
    if (this.#grown.has(owner)) return;
    this.#grown.add(owner);
    queueMicrotask(() => {
      this.#grown.delete(owner);
      this.#makeRoom(pool, owner);
    });
  }

  #makeRoom(pool: Pool, owner: AccountGroup, newcomer?: ResponseAccount): boolean {
    const share = newcomer === undefined ? 1 : admittedShare;
    while (owner.exceeds(pool.ownerBytesMax * share)) {
      const victim = owner.overdue() ?? (newcomer === undefined ? owner.slowest() : undefined);
      if (victim === undefined) return false;
      victim.evict();
    }
    while (pool.all.exceeds(this.#poolBytesMax * share)) {
      const overdue = pool.all.overdue();
      const victim = overdue ?? heaviestOwnerOf(pool).slowest();
      if (overdue === undefined && victim.owner === newcomer?.owner) return false;
      victim.evict();
    }
    return true;
  }

  #log({ name }: User): void {
    const now = this.#clock.monotonicMillis();
    if (now < this.#nextLogMillis) return;
    this.#nextLogMillis = now + logIntervalMillis;
    this.#logger.warn('unread responses exceed their memory limit, dropping some', { user: name });
  }
}

/** Returns the owner that holds the most, without the response that does not count against the pool. */
function heaviestOwnerOf({ all, owners }: Pool): AccountGroup {
  const largest = all.largest();
  const weightOf = (owner: AccountGroup): number =>
    owner.bytes - (owner === largest.owner ? largest.bytes : 0);
  return [...owners.values()].reduce((a, b) => (weightOf(b) > weightOf(a) ? b : a));
}
