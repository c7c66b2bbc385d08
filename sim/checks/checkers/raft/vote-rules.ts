import type { Message, MsgPreVote, MsgVote, MsgVoteResp } from '../../../../src/raft/messages.ts';
import type { MemberId } from '../../../../src/raft/types.ts';
import type { Observation } from '../../../cluster/observations.ts';
import { ForgottenState } from './forgotten-state.ts';
import { missingMajority, shortfallText } from './majority.ts';
import { RaftChecker } from './raft-checker.ts';

/** The election of one term. */
interface Election {
  /** Each member's vote. A candidate votes for itself. */
  readonly votes: Map<MemberId, MemberId>;
  readonly requests: Map<MemberId, MsgVote>;
  /** The members that granted a pre-vote, by candidate. */
  readonly preVotes: Map<MemberId, Set<MemberId>>;
  /** The candidates that won a pre-vote. Their configuration may change before they request votes. */
  readonly hasPreVoteMajority: Set<MemberId>;
}

/**
 * Checks the rules of elections (Raft §5.2 and §5.4.1, thesis §4.1 and §9.6):
 * - a member votes for one candidate per term, and only if that candidate's log is at least as recent as its own;
 * - with PreVote, a candidate first wins a pre-vote, unless the leader transfers leadership to it;
 * - a member whose log was damaged keeps its vote, and supports no log that lacks what it had acknowledged;
 * - a leader has the votes of a majority of its voters.
 */
export class VoteRules extends RaftChecker {
  override readonly name = 'vote-rules';
  readonly #elections = new Map<number, Election>();
  readonly #hasPreVote: boolean;
  readonly #forgotten = new ForgottenState(this.logs);

  constructor(hasPreVote = true) {
    super();
    this.#hasPreVote = hasPreVote;
  }

  protected override check(observation: Observation): string | undefined {
    const violation = super.check(observation);
    switch (observation.type) {
      case 'log-damaged':
        this.#forgotten.damaged(observation.member);
        break;
      case 'entry-applied':
        this.#forgotten.acknowledged(observation.member, observation.entry.index);
        break;
      case 'log-opened':
        this.#forgotten.logChanged(observation.member);
        return this.#forgotten.checkStart(observation.member, observation.hardState);
      case 'entries-saved':
      case 'snapshot-saved':
        this.#forgotten.logChanged(observation.member);
        break;
      default:
    }
    return violation;
  }

  protected override checkMessage(message: Message): string | undefined {
    this.#forgotten.sent(message);
    switch (message.type) {
      case 'MsgPreVoteResp':
        if (!message.reject) this.#recordPreVote(message.from, message.to, message.term);
        return undefined;
      // A request for term 0 is only a probe.
      case 'MsgPreVote':
        return message.term === 0 ? undefined : this.#checkForgotten(message.from, message);
      case 'MsgVote':
        this.#electionOf(message.term).requests.set(message.from, message);
        return (
          this.#checkVoteOnce(message.from, message.from, message.term) ??
          this.#checkPreVote(message) ??
          this.#checkForgotten(message.from, message)
        );
      case 'MsgVoteResp':
        if (message.reject) return undefined;
        return (
          this.#checkVoteOnce(message.from, message.to, message.term) ??
          this.#checkUpToDate(message) ??
          this.#checkForgotten(message.from, this.#electionOf(message.term).requests.get(message.to))
        );
      default:
        return undefined;
    }
  }

  protected override checkElection(leader: MemberId, term: number): string | undefined {
    const { votes } = this.#electionOf(term);
    const configuration = this.configurationOf(leader);
    const shortfall =
      configuration && missingMajority(configuration, (one) => one === leader || votes.get(one) === leader);
    return (
      shortfall && `${leader} leads term ${term} without a majority: ${shortfallText(shortfall)} voted for it`
    );
  }

  #checkForgotten(voter: MemberId, request: MsgVote | MsgPreVote | undefined): string | undefined {
    return (
      request &&
      this.#forgotten.checkSupport(voter, request.from, { index: request.index, term: request.logTerm })
    );
  }

  #recordPreVote(voter: MemberId, candidate: MemberId, term: number): void {
    const { preVotes, hasPreVoteMajority } = this.#electionOf(term);
    const granted = (preVotes.get(candidate) ?? new Set([candidate])).add(voter);
    preVotes.set(candidate, granted);
    const configuration = this.configurationOf(candidate);
    if (configuration && !missingMajority(configuration, (one) => granted.has(one)))
      hasPreVoteMajority.add(candidate);
  }

  #checkPreVote({ from, term, transfer }: MsgVote): string | undefined {
    if (!this.#hasPreVote) return undefined;
    const { preVotes, hasPreVoteMajority } = this.#electionOf(term);
    const configuration = this.configurationOf(from);
    if (transfer || hasPreVoteMajority.has(from) || configuration === undefined) return undefined;
    const shortfall = missingMajority(
      configuration,
      (one) => one === from || preVotes.get(from)?.has(one) === true,
    );
    return (
      shortfall &&
      `${from} started an election for term ${term} without winning a pre-vote: ${shortfallText(shortfall)} granted it`
    );
  }

  #checkVoteOnce(voter: MemberId, candidate: MemberId, term: number): string | undefined {
    this.exercised = true;
    const { votes } = this.#electionOf(term);
    const earlier = votes.get(voter) ?? candidate;
    votes.set(voter, candidate);
    return earlier === candidate
      ? undefined
      : `${voter} voted twice in term ${term}: for ${earlier} and for ${candidate}`;
  }

  #checkUpToDate({ from, to, term }: MsgVoteResp): string | undefined {
    const request = this.#electionOf(term).requests.get(to);
    const { lastIndex, lastTerm } = this.logs.of(from);
    // While the vote waited for the disk, a leader of this or a later term may have changed the log.
    if (request === undefined || this.logs.hardStateOf(from)?.term !== term || lastTerm >= term)
      return undefined;
    const { index, logTerm } = request;
    if (logTerm > lastTerm || (logTerm === lastTerm && index >= lastIndex)) return undefined;
    return `${from} voted in term ${term} for ${to}, whose log ends with entry ${index} of term ${logTerm}, although its own ends with entry ${lastIndex} of term ${lastTerm}`;
  }

  #electionOf(term: number): Election {
    return this.#elections.getOrInsertComputed(term, () => ({
      votes: new Map(),
      requests: new Map(),
      preVotes: new Map(),
      hasPreVoteMajority: new Set(),
    }));
  }
}
