import type { FaultHits } from './core/fault-hits.ts';
import type { Host } from './host.ts';

interface ReplicaGroup {
  readonly replicas: readonly Host[];
  /** Unset if the membership can change, because a lost disk together with a removal can cost the quorum. */
  readonly isFixed: boolean;
}

/**
 * Limits where faults may destroy durable data (TigerBeetle's ClusterFaultAtlas).
 *
 * A replicated store guarantees that no acknowledged write is lost while a majority of its members keep their
 * data. So in each group of replicas, only the disks of a minority may rot, misdirect writes or be wiped,
 * whatever a scenario or the swarm requests. A disk that is swapped or rolled back to an old copy is outside the
 * guarantee even on a single member (Raft §5.2, §5.4).
 *
 * `allowAll` lifts the limits. Members may then reject everything, but must still return no wrong result.
 */
export class FaultAtlas {
  readonly #hits: FaultHits;
  readonly #groups: ReplicaGroup[] = [];
  readonly #damaged = new Set<Host>();
  #unlimited = false;

  constructor(hits: FaultHits) {
    this.#hits = hits;
  }

  /** Registers a group of hosts that replicate the same data. */
  protect(replicas: readonly Host[], isFixed = false): void {
    this.#groups.push({ replicas, isFixed });
  }

  /** Whether the limits were lifted, in which case acknowledged data may be lost. */
  get isUnlimited(): boolean {
    return this.#unlimited;
  }

  allowAll(): void {
    this.#unlimited = true;
  }

  /** Hosts whose disks have been damaged so far. */
  get damaged(): ReadonlySet<Host> {
    return this.#damaged;
  }

  /** Reports whether sectors of a host's disk may be corrupted. If so, records the host as damaged. */
  mayDamage(host: Host): boolean {
    return this.#allow(host, minorityOf);
  }

  /** Reports whether a host's disk may be wiped. If so, records the host as damaged. */
  mayWipe(host: Host): boolean {
    return this.#allow(host, (group) => (group.isFixed ? minorityOf(group) : 0));
  }

  /** Reports whether a host's disk may be replaced by another disk or by an old copy. */
  mayReplace(host: Host): boolean {
    return this.#allow(host, () => 0);
  }

  #allow(host: Host, limit: (group: ReplicaGroup) => number): boolean {
    const exceedsLimit = this.#groups.some((group) => {
      if (!group.replicas.includes(host)) return false;
      const damaged = group.replicas.filter((one) => one === host || this.#damaged.has(one)).length;
      return damaged > limit(group);
    });
    if (exceedsLimit && !this.#unlimited) {
      this.#hits.hit('skipped-by-limits');
      return false;
    }
    this.#damaged.add(host);
    return true;
  }
}

function minorityOf({ replicas }: ReplicaGroup): number {
  return Math.floor((replicas.length - 1) / 2);
}
