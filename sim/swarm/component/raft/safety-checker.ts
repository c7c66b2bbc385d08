import { assert } from '../../../../src/base/assert.ts';
import { decodeUtf8 } from '../../../../src/base/bytes.ts';
import type { MsgApp } from '../../../../src/raft/messages.ts';
import type { Ready } from '../../../../src/raft/ready.ts';
import { index } from '../../../../src/raft/types.ts';
import type { ConfState, Entry, Index, MemberId, Term } from '../../../../src/raft/types.ts';
import { checkerTable as rules } from '../../../checks/rules/checker-table.ts';
import type { Rule } from '../../../checks/rules/rule.ts';
import { describeEntry } from './member.ts';
import type { TestMember } from './member.ts';

/** Fails the run unless the rule holds. It may return in either case. */
export type Check = (rule: Rule, holds: boolean, message: () => string) => void;

/**
 * Checks the safety properties of Raft's figure 3, and the guarantees that a driver relies on, over a whole
 * run.
 */
export class SafetyChecker {
  readonly #members: readonly TestMember[];
  readonly #check: Check;
  readonly #leaders = new Map<Term, MemberId>();
  readonly #entries = new Map<string, string>();
  /** Every entry that any member has applied, by index. */
  readonly #committed = new Map<Index, string>();
  /** The indexes of the membership changes among them. */
  readonly #changes = new Set<Index>();
  readonly #commits = new Map<MemberId, { readonly commit: Index; readonly leads: Term | undefined }>();
  readonly #reads = new Map<string, Index>();
  appliedMax = index(0);
  /** The highest commit index that any member has reached. */
  commitMax = index(0);
  readsServed = 0;

  constructor(members: readonly TestMember[], check: Check) {
    this.#check = check;
    this.#members = members;
  }

  /** Checks a member after each of its steps. */
  checkMember(member: TestMember): void {
    member.node.checkInvariants();
    const { role, term, commit, confState } = member.node.status();
    if (role === 'leader') this.#checkElectionSafety(member, term);
    const before = this.#commits.get(member.id);
    if (before !== undefined) {
      this.#check(
        rules.monotonic,
        commit >= before.commit,
        () => `${member.id} lowered its commit index from ${before.commit} to ${commit}`,
      );
      if (commit > before.commit && role === 'leader' && before.leads === term) {
        this.#checkDurableOnQuorum(commit, term, confState);
      }
    }
    this.#commits.set(member.id, { commit, leads: role === 'leader' ? term : undefined });
    this.commitMax = index(Math.max(this.commitMax, commit));
  }

  /** Election safety: at most one leader per term. */
  #checkElectionSafety(member: TestMember, term: Term): void {
    const other = this.#leaders.get(term) ?? member.id;
    this.#check(
      rules['election-safety'],
      other === member.id,
      () => `term ${term} has leaders ${other} and ${member.id}`,
    );
    this.#leaders.set(term, member.id);
  }

  /**
   * Checks that what a leader commits is durable on a majority, or on both majorities of a joint
   * configuration.
   */
  #checkDurableOnQuorum(commit: Index, term: Term, { voters, votersOutgoing }: ConfState): void {
    const holds = (voter: MemberId): boolean => {
      const { storage } = this.#members.find(({ id }) => id === voter)!;
      if (storage.firstIndex() > commit) return true;
      const stored = storage.term(commit);
      return stored.ok && stored.value === term;
    };
    for (const majority of votersOutgoing === undefined ? [voters] : [voters, votersOutgoing]) {
      const count = majority.filter(holds).length;
      this.#check(
        rules['commit-rules'],
        count * 2 > majority.length,
        () => `${term}/${commit} is committed with ${count} of ${majority.length} copies`,
      );
    }
  }

  /** Checks that an append commits only entries that it shows to match. Call it before `checkMember`. */
  checkFollowerCommit({ id, node }: TestMember, { index, entries }: MsgApp): void {
    const { commit } = node.status();
    const matched = index + entries.length;
    this.#check(
      rules['commit-rules'],
      commit <= Math.max(matched, this.#commits.get(id)?.commit ?? commit),
      () => `${id} committed entry ${commit} after an append that ends at ${matched}`,
    );
  }

  /** Checks that a candidate counts votes in the latest configuration that it knows to be committed. */
  checkCampaign({ id, appliedIndex }: TestMember, commit: Index): void {
    const pending = this.#changes.values().find((at) => at > appliedIndex && at <= commit);
    this.#check(
      rules['vote-rules'],
      pending === undefined,
      () => `${id} campaigns before it has applied the committed membership change ${pending}`,
    );
  }

  /** Checks that the durable commit index survived a crash. */
  checkRestart(member: TestMember): void {
    const { commit } = member.storage.initialState().hardState;
    const now = member.node.status().commit;
    this.#check(
      rules.monotonic,
      now >= commit,
      () => `${member.id} restarted with commit ${now}, ${commit} was durable`,
    );
    this.#commits.delete(member.id);
  }

  /**
   * Checks log matching by induction: an (index, term) identifies one entry and the term of its predecessor.
   * Call it before the Ready's entries are stored.
   */
  checkAppend(member: TestMember, ready: Pick<Ready, 'snapshot' | 'entries'>): void {
    let previous: Term | undefined;
    for (const entry of ready.entries) {
      if (previous === undefined) {
        const before = index(entry.index - 1);
        const stored = member.storage.term(before);
        previous = ready.snapshot?.metadata.index === before ? ready.snapshot.metadata.term : undefined;
        previous ??= stored.ok ? stored.value : undefined;
        this.#check(
          rules['log-matching'],
          previous !== undefined,
          () => `${member.id} appends ${entry.index} after a gap`,
        );
      }
      const key = `${entry.index}/${entry.term}`;
      const value = `after ${previous}: ${decodeUtf8(entry.data)}`;
      const known = this.#entries.get(key) ?? value;
      this.#check(
        rules['log-matching'],
        known === value,
        () => `${key} is '${known}' here and '${value}' on ${member.id}`,
      );
      this.#entries.set(key, value);
      previous = entry.term;
    }
  }

  /** Checks state machine safety: only one entry is ever applied at each index. */
  checkApply(member: TestMember, entries: readonly Entry[]): void {
    for (const entry of entries) {
      const value = describeEntry(entry);
      const known = this.#committed.get(entry.index) ?? value;
      this.#check(
        rules['state-machine-safety'],
        known === value,
        () => `${member.id} applied '${value}' where another member applied '${known}'`,
      );
      this.#committed.set(entry.index, value);
      if (entry.type === 'conf-change') this.#changes.add(entry.index);
      this.appliedMax = index(Math.max(this.appliedMax, entry.index));
    }
  }

  /** Checks that Raft uses the configuration that the applied entries give. The member must have no work pending. */
  checkConfiguration({ id, node, confState }: TestMember): void {
    const [used, applied] = [node.status().confState, confState].map((one) => JSON.stringify(one));
    this.#check(
      rules['state-machine-safety'],
      used === applied,
      () => `${id} uses ${used}, but has applied ${applied}`,
    );
  }

  /** Checks leader completeness: a leader's log contains the entries committed in earlier terms. */
  checkLeaderCompleteness(leader: TestMember): void {
    const { role, term } = leader.node.status();
    if (role !== 'leader') return;
    for (let at = leader.storage.firstIndex(); at <= this.appliedMax; at = index(at + 1)) {
      const value = this.#committed.get(at);
      if (value === undefined) continue;
      const committedTerm = Number(value.split(/[/ ]/)[1]);
      if (committedTerm >= term) continue;
      const stored = leader.storage.term(at);
      this.#check(
        rules['leader-completeness'],
        stored.ok,
        () => `leader ${leader.id} of term ${term} lacks committed entry ${at}`,
      );
      this.#check(
        rules['leader-completeness'],
        !stored.ok || stored.value === committedTerm,
        () => `leader ${leader.id} of term ${term} has a different entry at ${at}`,
      );
    }
  }

  /** Checks that no log has two uncommitted conf changes (thesis §4.1). */
  checkSingleConfChange(member: TestMember): void {
    const { storage } = member;
    const from = index(Math.max(this.commitMax + 1, storage.firstIndex()));
    if (from > storage.lastIndex()) return;
    const stored = storage.entries(from, index(storage.lastIndex() + 1), Infinity);
    assert(stored.ok, 'the tail of the log must be available');
    const changes = stored.value.filter(({ type }) => type === 'conf-change').length;
    this.#check(
      rules['commit-rules'],
      changes <= 1,
      () => `${member.id} has ${changes} membership changes in flight`,
    );
  }

  recordRead(context: string): void {
    this.#reads.set(context, this.commitMax);
  }

  /**
   * Checks linearizable reads: a read index covers everything committed before the read was requested (thesis
   * §6.4).
   */
  checkReads({ readStates }: Pick<Ready, 'readStates'>): void {
    for (const { context, index } of readStates) {
      const needed = this.#reads.get(context)!;
      this.#check(
        rules['read-index-rules'],
        index >= needed,
        () => `read ${context} got ${index}, but ${needed} was committed before it`,
      );
      this.readsServed++;
    }
  }
}
