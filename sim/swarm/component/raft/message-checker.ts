import type { Message, MsgVote } from '../../../../src/raft/messages.ts';
import type { TraceState, TracedEvent } from '../../../../src/raft/trace-lines.ts';
import type { MemberId } from '../../../../src/raft/types.ts';
import { missingMajority, shortfallText } from '../../../checks/checkers/raft/majority.ts';
import { checkerTable as rules } from '../../../checks/rules/checker-table.ts';
import type { TestMember } from './member.ts';
import type { Check } from './safety-checker.ts';

/**
 * Checks the rules on what a member may send. A broken rule loses data only after a rare series of further faults,
 * so a run fails at the first unsafe step instead.
 */
export class MessageChecker {
  readonly #check: Check;
  readonly #hasPreVote: boolean;
  /** The votes and pre-votes that candidates have received. */
  readonly #grants = new Set<string>();
  /** The vote that each member has put on the network, by term and member. */
  readonly #votes = new Map<string, MemberId>();
  /** When each read was requested, and when each member last responded in each term. `#order` counts the events. */
  readonly #reads = new Map<string, number>();
  readonly #responses = new Map<string, number>();
  /** The term of the last entry of each append, by the leader's term and that entry's index. */
  readonly #appended = new Map<string, number>();
  #order = 0;

  constructor(check: Check, hasPreVote: boolean) {
    this.#check = check;
    this.#hasPreVote = hasPreVote;
  }

  recordRead(context: string): void {
    this.#reads.set(context, ++this.#order);
  }

  /** Checks an event at the instant at which it happens inside a member. */
  observe(state: TraceState, event: TracedEvent): void {
    const { id, hardState } = state;
    if (event.name === 'BecomeLeader') return this.#checkGrants(state, 'MsgVoteResp', 'leads');
    if (event.name === 'receive') {
      const { message } = event;
      if ((message.type === 'MsgVoteResp' || message.type === 'MsgPreVoteResp') && !message.reject)
        this.#grants.add(`${message.type} ${message.term} ${message.from} ${id}`);
    }
    if (event.name !== 'send') return;
    const { message } = event;
    if (message.type === 'MsgHeartbeatResp') this.#responses.set(`${message.term} ${id}`, ++this.#order);
    else if (message.type === 'MsgVote' && this.#hasPreVote && !message.transfer)
      this.#checkGrants(state, 'MsgPreVoteResp', 'campaigns for');
    else if (message.type === 'MsgReadIndexResp') {
      const requested = this.#reads.get(message.context)!;
      const shortfall = missingMajority(
        state.confState,
        (one) => one === id || (this.#responses.get(`${hardState.term} ${one}`) ?? 0) > requested,
      );
      this.#check(
        rules['read-index-rules'],
        shortfall === undefined,
        () =>
          `${id} served the read ${message.context}, but ${shortfallText(shortfall!)} had recognized it as the leader since the request`,
      );
    }
  }

  #checkGrants({ id, hardState: { term }, confState }: TraceState, type: string, verb: string): void {
    const shortfall = missingMajority(
      confState,
      (one) => one === id || this.#grants.has(`${type} ${term} ${one} ${id}`),
    );
    this.#check(
      rules['vote-rules'],
      shortfall === undefined,
      () => `${id} ${verb} term ${term}, but ${shortfallText(shortfall!)} had granted a ${type}`,
    );
  }

  /** Checks that a member whose whole log is stored has not voted for a candidate with an older log (§5.4.1). */
  checkVote({ id, node, storage }: TestMember, request: MsgVote): void {
    const { term, vote } = node.status();
    if (term !== request.term || vote !== request.from) return;
    const lastIndex = storage.lastIndex();
    const stored = storage.term(lastIndex);
    const lastTerm = stored.ok ? stored.value : 0;
    // The member may have voted earlier, and then received entries from the winner.
    if (lastTerm >= term) return;
    this.#check(
      rules['vote-rules'],
      request.logTerm > lastTerm || (request.logTerm === lastTerm && request.index >= lastIndex),
      () =>
        `${id}, whose log ends at ${lastIndex}/${lastTerm}, voted for ${vote}, whose log ends at ${request.index}/${request.logTerm}`,
    );
  }

  /** Checks a message that leaves a member, against what that member would remember after a power cut. */
  checkSent({ id, syncedState, storage }: TestMember, message: Message): void {
    const { type, term } = message;
    if ('reject' in message && message.reject) return;
    if (type === 'MsgVote' || type === 'MsgVoteResp') {
      const candidate = type === 'MsgVote' ? id : message.to;
      const earlier = this.#votes.get(`${term} ${id}`) ?? candidate;
      this.#votes.set(`${term} ${id}`, candidate);
      this.#check(
        rules['vote-rules'],
        earlier === candidate,
        () => `${id} voted twice in term ${term}: for ${earlier} and for ${candidate}`,
      );
      this.#check(
        rules['durable-before-ack'],
        syncedState.term > term || (syncedState.term === term && syncedState.vote === candidate),
        () => `${id} sent its vote for ${candidate} in term ${term} before it was durable`,
      );
    } else if (type === 'MsgApp') {
      const { index, entries, logTerm } = message;
      this.#appended.set(`${term} ${index + entries.length}`, entries.at(-1)?.term ?? logTerm);
      this.#check(
        rules['durable-before-ack'],
        syncedState.term >= term,
        () => `${id} sent entries in term ${term} before that term was durable`,
      );
    } else if (type === 'MsgAppResp') {
      const { index } = message;
      const stored = storage.term(index);
      const isStored = stored.ok
        ? stored.value === (this.#appended.get(`${term} ${index}`) ?? stored.value)
        : stored.error === 'compacted';
      // A leader of a later term may have replaced the entry in the same write.
      this.#check(
        rules['durable-before-ack'],
        syncedState.term > term || (syncedState.term === term && isStored),
        () => `${id} acknowledged entry ${index} in term ${term} before it was durable`,
      );
    }
  }
}
