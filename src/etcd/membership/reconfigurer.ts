import { must } from '../../base/assert.ts';
import type { ConfChange, MemberId } from '../../raft/types.ts';
import { joiningMemberId } from './cluster.ts';
import { withCheckedVoters } from './conf-changes.ts';
import { fromMembershipError, learnerNotReadyError, type EtcdError } from '../errors.ts';
import type { EtcdServer } from '../member/etcd-server.ts';
import { addMember, promoteMember, removeMember, type ClusterMember, type Membership } from './membership.ts';
import { checkAddition, checkPromotion, checkRemoval, type ClusterHealth } from './quorum-checks.ts';

/** The fraction of the leader's log that a learner needs for promotion (etcd's readyPercent). */
const readyFraction = 0.9;

type QuorumCheck = (health: ClusterHealth) => EtcdError | undefined;

export interface ReconfigurerOptions {
  readonly member: EtcdServer;
  readonly membership: () => Membership;
  readonly learnersMax: number;
  readonly strict: boolean;
  readonly healthyLinkMillis: number;
  readonly workingSinceMillis: (member: MemberId) => number | undefined;
  /** Returns a member's match index. Only the leader knows it. */
  readonly matchOf: (member: MemberId) => number;
  /** Proposes a change and resolves once it has been applied locally. @throws EtcdError */
  readonly propose: (change: ConfChange) => Promise<void>;
}

/**
 * Validates and proposes the membership changes that clients request. All methods reject with an EtcdError.
 *
 * Each quorum check is repeated in the same step as the proposal, because another change may have been applied during
 * the linearizable read. Otherwise two removals that are each safe could together break the quorum. A follower's
 * proposal can still be overtaken on its way, so the leader verifies it with `isOutdatedChange`.
 */
export class Reconfigurer {
  readonly #options: ReconfigurerOptions;

  constructor(options: ReconfigurerOptions) {
    this.#options = options;
  }

  async add(peerUrls: readonly string[], learner: boolean, user?: string): Promise<ClusterMember> {
    const { member, membership, learnersMax } = this.#options;
    // Health is checked first, because the linearizable read needs a quorum that may not exist. etcd makes
    // the remaining checks at apply time.
    const check: QuorumCheck = (health) => checkAddition(health, !learner);
    this.#check(check);
    await member.linearizableRead();
    const id = joiningMemberId(peerUrls, member.platform.random.bytes(8).toHex());
    const change = addMember(id, { peerUrls, learner, user });
    const checked = membership().check(change);
    if (!checked.ok) throw fromMembershipError(checked.error);
    const learners = member.members().filter((one) => one.learner).length;
    if (learner && learners >= learnersMax) throw fromMembershipError('too-many-learners');
    await this.#propose(change, check);
    return must(membership().get(id), 'added member must be in the membership');
  }

  async remove(id: MemberId): Promise<void> {
    const { member, membership } = this.#options;
    const check: QuorumCheck = (health) =>
      membership().get(id)?.learner === true ? undefined : checkRemoval(health, id);
    this.#check(check);
    await member.linearizableRead();
    await this.#propose(removeMember(id), check);
  }

  /** Promotes a learner. Must run on the leader, which knows the learner's progress. */
  async promote(id: MemberId): Promise<void> {
    const { member, matchOf, membership, workingSinceMillis } = this.#options;
    const change = promoteMember(id);
    const checked = membership().check(change);
    if (!checked.ok) throw fromMembershipError(checked.error);
    if (matchOf(id) < matchOf(member.id) * readyFraction || workingSinceMillis(id) === undefined)
      throw learnerNotReadyError();
    await this.#propose(change, checkPromotion);
  }

  async #propose(change: ConfChange, check: QuorumCheck): Promise<void> {
    const checked = this.#options.membership().check(change);
    if (!checked.ok) throw fromMembershipError(checked.error);
    this.#check(check);
    const { membership, propose, strict } = this.#options;
    await propose(strict ? withCheckedVoters(change, membership()) : change);
  }

  #check(check: QuorumCheck): void {
    const { member, strict, workingSinceMillis, healthyLinkMillis } = this.#options;
    if (!strict) return;
    const rejection = check({
      voters: member.members().filter(({ learner }) => !learner),
      nowMillis: member.platform.clock.monotonicMillis(),
      workingSinceMillis,
      healthyLinkMillis,
    });
    if (rejection !== undefined) throw rejection;
  }
}
