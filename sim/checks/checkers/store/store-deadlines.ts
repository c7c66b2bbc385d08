import { definedLimits } from '../../../../src/base/limits.ts';
import type { Member } from '../../../../src/etcd/member/member.ts';
import { isOlder, leaseCheckpointsSince } from '../../../../src/etcd/membership/cluster-version.ts';
import type { LeaseId } from '../../../../src/mvcc/types.ts';
import type { FactType, Observation } from '../../../cluster/observations.ts';
import { Deadlines, type Due } from '../../rules/deadlines.ts';
import { FactChecker } from './fact-checker.ts';

/** Covers the leader's periodic check, and the timeout of a proposal from an earlier term. */
const withinMillis = 4000;

type Sample = Observation & { type: 'leader-sampled' };

/** Checks the leader's timers. Only the time in which it commits entries promptly counts towards their deadlines. */
export class StoreDeadlines extends FactChecker {
  readonly name = 'store-deadlines';
  readonly factTypes: readonly FactType[] = ['request-applied', 'leader-sampled'];
  readonly #deadlines = new Deadlines<Due>();
  /** The checkpoints in the log, which a member may have lost. */
  readonly #checkpoints = new Map<LeaseId, { readonly index: number; readonly seconds: number }>();
  /** The leases that have been granted and not revoked. The store rejects another grant of one of them. */
  readonly #granted = new Set<LeaseId>();
  /** Revocations and checkpoints go in batches, so each one starts the wait for the next. */
  readonly #lastIndex = { revocation: 0, checkpoint: 0 };
  #previous = { raftTerm: 0, raftIndex: 0, raftAppliedIndex: 0 };
  #workingSinceMillis = 0;

  protected check(fact: Observation): string | undefined {
    if (fact.type === 'leader-sampled') return this.#checkRemainders(fact.leader) ?? this.#checkDuties(fact);
    if (fact.type !== 'request-applied') return undefined;
    const { request, index } = fact;
    if (request.type === 'lease-revoke') {
      this.#lastIndex.revocation = index;
      this.#granted.delete(request.id);
    }
    if (request.type === 'lease-grant' && !this.#granted.has(request.id)) {
      this.#granted.add(request.id);
      this.#checkpoints.delete(request.id);
    }
    if (request.type !== 'lease-checkpoint') return undefined;
    this.#lastIndex.checkpoint = index;
    for (const { id, remainingTtlSeconds: seconds } of request.checkpoints)
      this.#checkpoints.set(id, { index, seconds });
    return undefined;
  }

  /** A new leader may add an election timeout to a lease, but must continue from its checkpoint. */
  #checkRemainders(leader: Member): string | undefined {
    for (const { id, ttlSeconds } of leader.store.leases()) {
      const { index = 0, seconds = ttlSeconds } = this.#checkpoints.get(id) ?? {};
      this.exercised = true;
      const leftMillis = Math.floor(remainingMillis(leader, id));
      if (
        seconds > 0 &&
        index <= leader.applied &&
        leftMillis > 1000 * seconds + leader.electionTimeoutMillis
      )
        return `${leader.name} gives lease ${id} another ${leftMillis} ms, but the log leaves it ${seconds} s`;
    }
    return undefined;
  }

  #checkDuties(sample: Sample): string | undefined {
    const { leader, atMillis, clockRate } = sample;
    const { raftTerm, raftIndex, raftAppliedIndex } = this.#previous;
    const isPrompt = leader.term === raftTerm && leader.applied >= Math.max(raftIndex, raftAppliedIndex + 1);
    if (!isPrompt || clockRate < 0.9 || leader.alarms().length > 0) this.#workingSinceMillis = atMillis;
    this.#previous = leader.status();
    const dues = Array.from(this.#duties(sample), ([key, periodMillis]) => ({
      key,
      withinMillis: withinMillis + periodMillis,
      workingSinceMillis: this.#workingSinceMillis,
    }));
    const late = this.#deadlines.sample(atMillis, dues);
    return late && `the store has not ${late.key}, although it committed entries for ${late.withinMillis} ms`;
  }

  /** As in etcd, the periods of checkpoints and compactions can start again in each term. */
  *#duties({ leader, retentionMillis }: Sample): Iterable<[duty: string, periodMillis: number]> {
    const { store, term, clusterVersion = '3.0.0' } = leader;
    const { revocation, checkpoint } = this.#lastIndex;
    const periodMillis = definedLimits().find(({ name }) => name === 'mvcc.lease-checkpoint-millis')!.value;
    for (const { id, ttlSeconds } of store.leases()) {
      if (remainingMillis(leader, id) <= 0) yield [`revoked lease ${id} after entry ${revocation}`, 0];
      else if (1000 * ttlSeconds > periodMillis && !isOlder(clusterVersion, leaseCheckpointsSince))
        yield [`checkpointed lease ${id} in term ${term} after entry ${checkpoint}`, periodMillis];
    }
    if (retentionMillis !== undefined && store.compactRevision < store.revision)
      yield [`compacted beyond revision ${store.compactRevision} in term ${term}`, retentionMillis];
  }
}

/** A lease that the leader does not track would never expire, so it counts as due. */
function remainingMillis(leader: Member, id: LeaseId): number {
  return (leader.leaseExpiryMillis(id) ?? 0) - leader.platform.clock.monotonicMillis();
}
