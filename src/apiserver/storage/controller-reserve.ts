/**
 * The part beyond the quota of objects from which controllers create pods, and the objects that a pod needs.
 *
 * Only growth counts, from the first such creation in a full store on, so pods can be replaced without end. A namespace
 * may grow by as much as remains free, and the dependents of one owner by half of that. A workload that is scaled up
 * therefore leaves two thirds of the reserve, and a namespace half. All sizes are parts of the quota.
 */

import type { ApiObject } from '../../api/types/meta.ts';
import type { Clock } from '../../platform/clock.ts';

const reserveShare = 0.05;
/** An admitted object counts until it is cached, but at most this long, because its write can fail. */
const pendingMillis = 5000;

export interface Dependent {
  readonly object: ApiObject;
  readonly share: number;
}

interface Account {
  /** The size of the namespace's dependents at its first creation, and of each owner's at that owner's first. */
  readonly baseShare: number;
  readonly ownerBaseShares: Map<string, number>;
  /** What the namespace has taken from the reserve. */
  takenShare: number;
  pending: readonly (Dependent & { readonly untilMillis: number })[];
}

export class ControllerReserve {
  readonly #clock: Clock;
  /** Keyed by namespace. The owners are bounded too, because users create none in a full store. */
  readonly #accounts = new Map<string, Account>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call it when the objects fit into the quota, which means that the whole reserve is free. */
  reset(): void {
    this.#accounts.clear();
  }

  /** Reports whether `created` fits, and counts it if so. `cached` has all dependents in its namespace. */
  take(created: Dependent, cached: readonly Dependent[]): boolean {
    const { namespace = '' } = created.object.metadata;
    const account = this.#accounts.getOrInsertComputed(namespace, () => ({
      baseShare: totalOf(cached),
      ownerBaseShares: new Map(),
      takenShare: 0,
      pending: [],
    }));
    const nowMillis = this.#clock.monotonicMillis();
    const uids = new Set(cached.map(({ object }) => object.metadata.uid));
    account.pending = account.pending.filter(
      ({ object, untilMillis }) => untilMillis > nowMillis && !uids.has(object.metadata.uid),
    );
    const existing = [...cached, ...account.pending];
    const owner = ownerOf(created);
    const ownerShare = totalOf(existing.filter((dependent) => ownerOf(dependent) === owner));
    const ownerBaseShare = account.ownerBaseShares.getOrInsert(owner, ownerShare);
    const ownerGrowth = ownerShare - ownerBaseShare + created.share;
    const growthBefore = totalOf(existing) - account.baseShare;
    account.takenShare = Math.max(0, Math.min(account.takenShare, growthBefore));
    const growth = Math.max(0, growthBefore + created.share);
    let free = reserveShare - growth + account.takenShare;
    for (const { takenShare } of this.#accounts.values()) free -= takenShare;
    if (growth > free || ownerGrowth > free / 2) return false;
    account.takenShare = growth;
    account.pending = [...account.pending, { ...created, untilMillis: nowMillis + pendingMillis }];
    return true;
  }
}

function totalOf(dependents: readonly Dependent[]): number {
  return dependents.reduce((total, { share }) => total + share, 0);
}

/** Returns the UID of the controller, or an empty string for an object without one. */
function ownerOf({ object }: Dependent): string {
  return object.metadata.ownerReferences?.find(({ controller }) => controller === true)?.uid ?? '';
}
