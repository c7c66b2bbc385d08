import type { MemberId } from '../../../src/raft/types.ts';
import { sum } from '../../../src/base/lists.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import type { Breach, Reading, Readings } from './metric.ts';

/** The time from the loss of one leader until the next is elected, with all the terms that this takes. */
export interface Election {
  /**
   * `challenge` means that the old leader still held its role, so the election starts with the last campaign
   * before a majority left its term. So the campaigns of a member that is cut off do not count.
   */
  readonly cause: 'start' | 'leader-stopped' | 'leader-stepped-down' | 'challenge';
  readonly startMillis: number;
  readonly durationMillis: number;
  /** The winner and its term. Both are absent if the run ended first, and the duration is then a lower bound. */
  readonly leader?: string;
  readonly term?: number;
}

/** A report lists this many elections. The metrics cover all of them. */
const electionsListedMax = 10_000;

/** Times the elections. A cluster has a leader while the winner of the latest election runs and holds its role. */
export class ElectionMeter implements Checker {
  readonly name = 'election-meter';
  readonly factTypes: readonly FactType[] = ['role-changed', 'member-stopped'];
  readonly #elections: Election[] = [];
  /** The terms in which a member campaigned. */
  readonly #terms = new Set<number>();
  readonly #memberTerms = new Map<MemberId, number>();
  #campaignMillis = 0;
  #challengeMillis: number | undefined;
  #leader: MemberId | undefined;
  #leaderTerm = 0;
  #open: Pick<Election, 'cause' | 'startMillis'> | undefined = { cause: 'start', startMillis: 0 };

  observe(observation: Observation): undefined {
    const { atMillis } = observation;
    if (observation.type === 'member-stopped') this.#lose(observation.member, 'leader-stopped', atMillis);
    if (observation.type !== 'role-changed') return;
    const { member, role, term } = observation;
    this.#memberTerms.set(member, term);
    if ((role === 'candidate' || role === 'leader') && !this.#terms.has(term)) {
      this.#terms.add(term);
      this.#campaignMillis = atMillis;
    }
    const ahead = [...this.#memberTerms.values()].filter((one) => one > this.#leaderTerm);
    if (2 * ahead.length > this.#memberTerms.size) this.#challengeMillis ??= this.#campaignMillis;
    if (role !== 'leader') this.#lose(member, 'leader-stepped-down', atMillis);
    else if (term > this.#leaderTerm) {
      const startMillis = this.#challengeMillis ?? this.#campaignMillis;
      const open = this.#open ?? { cause: 'challenge', startMillis };
      this.#elections.push({ ...open, durationMillis: atMillis - open.startMillis, leader: member, term });
      [this.#leader, this.#leaderTerm, this.#open] = [member, term, undefined];
      this.#challengeMillis = undefined;
    }
  }

  report(nowMillis: number, nameOf: (member: MemberId) => string) {
    const open = this.#open && { ...this.#open, durationMillis: nowMillis - this.#open.startMillis };
    const all: readonly Election[] = [...this.#elections, ...(open ? [open] : [])];
    const timed = (some: readonly Election[], valueOf: (durations: number[]) => number): Reading => ({
      value: valueOf(some.map(({ durationMillis }) => durationMillis)),
      ...(some.some((one) => one === open) && {
        cutShort: 'the run ended during an election; increase `duration`',
      }),
    });
    const mean = (durations: number[]): number => sum(durations) / durations.length;
    const later = all.filter(({ cause }) => cause !== 'start');
    const failovers = all.filter(({ cause }) => cause === 'leader-stopped');
    const hadLeader = this.#leaderTerm > 0;
    const changes: Reading = {
      value: later.length,
      ...(!hadLeader && { cutShort: 'no leader was elected' }),
      explain: (limit) => explainChange(later[limit]!, limit),
    };
    const readings: Readings = {
      terms: this.#terms.size,
      elections: changes,
      'leader-changes': changes,
      ...(later.length > 0 && {
        'election-time': timed(later, mean),
        'election-time-max': timed(later, (durations) => durations.reduce((a, b) => Math.max(a, b))),
      }),
      ...(failovers.length > 0 && { 'failover-time': timed(failovers, mean) }),
      // A cluster that never had a leader must not look perfect.
      'leaderless-time': timed(hadLeader ? all.filter(({ cause }) => cause.startsWith('leader-')) : all, sum),
    };
    const elections = all
      .slice(0, electionsListedMax)
      .map((one) => (one.leader === undefined ? one : { ...one, leader: nameOf(one.leader as MemberId) }));
    return { readings, elections };
  }

  #lose(member: MemberId, cause: Election['cause'], atMillis: number): void {
    if (member !== this.#leader) return;
    this.#leader = undefined;
    this.#open = { cause, startMillis: atMillis };
  }
}

/** `election` is the first one beyond the limit. */
function explainChange(
  { cause, startMillis, durationMillis, leader, term }: Election,
  limit: number,
): Breach {
  const event =
    leader === undefined
      ? `the leader ${cause === 'leader-stopped' ? 'stopped' : 'stepped down'}, and no member succeeded it`
      : `${leader} was elected in term ${term}`;
  return {
    atMillis: startMillis + (leader === undefined ? 0 : durationMillis),
    message: `${event}: leader change ${limit + 1} exceeds the limit of ${limit}`,
  };
}
