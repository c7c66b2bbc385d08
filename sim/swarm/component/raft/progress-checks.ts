import type { ConfState, MemberId } from '../../../../src/raft/types.ts';
import { missingMajority } from '../../../checks/checkers/raft/majority.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { FaultyCluster } from './faulty-cluster.ts';
import { generator, isVoter, type TestMember } from './member.ts';
import type { Check } from './safety-checker.ts';

const rules = defineRules('raft', {
  'raft-converges': 'A connected majority elects a stable leader, with which all its members catch up.',
  'raft-serves':
    'A stable leader completes each proposal and transfer at once, and each read within a heartbeat.',
  'raft-pre-vote': 'With PreVote, a minority that cannot reach the leader does not depose it.',
  'raft-check-quorum': 'With CheckQuorum, a leader without a quorum steps down within two election timeouts.',
});

/** Far more than the ten election timeouts after which a lost snapshot is sent again. */
const convergenceTicksMax = 2000;

function isMember(confState: ConfState, id: MemberId): boolean {
  return isVoter(confState, id) || confState.learners.includes(id);
}

/** Checks that a cluster works after its faults have ended. Disks and links then take no time. */
export class ProgressChecks {
  readonly #cluster: FaultyCluster;
  readonly #check: Check;
  readonly #random: (bound: number) => number;
  readonly #electionTicks: number;
  readonly #seed: number;
  #requests = 0;

  constructor(cluster: FaultyCluster, check: Check, seed: number) {
    this.#cluster = cluster;
    this.#check = check;
    this.#seed = seed;
    this.#random = generator(seed);
    this.#electionTicks = cluster.settings.config.electionTicks;
  }

  run(): void {
    const cluster = this.#cluster;
    cluster.heal();
    // A member that missed its removal may campaign forever, so the operator stops it once the removal has applied.
    const first = this.#converge(cluster.members, 0);
    if (first === undefined) return;
    const members = cluster.members.filter(({ id }) => isMember(first.confState, id));
    cluster.split([members]);
    const leader = this.#converge(members);
    if (leader === undefined) return;
    this.#checkService(leader, members);
    const successor = this.#checkPartition(leader, members);
    if (successor !== undefined) this.#checkTransfer(successor, members);
  }

  /** Returns the leader once its members in `group` have applied a new entry, and it has led for `stableTicks`. */
  #converge(group: readonly TestMember[], stableTicks = 2 * this.#electionTicks): TestMember | undefined {
    const cluster = this.#cluster;
    const text = this.#newRequest();
    let since = { term: 0, tick: 0 };
    for (let tick = 0; tick < convergenceTicksMax; tick++) {
      // Act as the operator, who stops a removed leader that has not stepped down (`stepDownOnRemoval`).
      for (const member of group)
        if (member.node.role === 'leader' && !isVoter(member.confState, member.id)) cluster.crash(member);
      this.#tick(1);
      const [leader] = group
        .filter(({ id, node, confState }) => node.role === 'leader' && isVoter(confState, id))
        .toSorted((a, b) => b.node.term - a.node.term);
      if (leader === undefined) continue;
      if (leader.node.term !== since.term) since = { term: leader.node.term, tick };
      if (!hasApplied(leader, text)) leader.propose(text);
      this.#settle();
      const { confState, node } = leader;
      const isLevel = group.every((one) => !isMember(confState, one.id) || hasApplied(one, text));
      if (!isLevel || node.role !== 'leader' || confState.autoLeave || tick < since.tick + stableTicks)
        continue;
      this.#check(rules['raft-converges'], true, String);
      return leader;
    }
    this.#check(
      rules['raft-converges'],
      false,
      () => `no convergence: ${JSON.stringify(group.map(({ node }) => node.status()))}`,
    );
    return undefined;
  }

  #checkService(leader: TestMember, members: readonly TestMember[]): void {
    const cluster = this.#cluster;
    for (const member of members) cluster.checker.checkConfiguration(member);
    const client = this.#pick(members);
    const context = this.#newRequest();
    cluster.read(client, context);
    this.#settle();
    // The read may have to wait for the heartbeat after a round that is in progress.
    this.#tick(1);
    this.#check(
      rules['raft-serves'],
      client.reads.some((read) => read.context === context),
      () => `${client.id} got no read index from ${leader.id}`,
    );
    const text = this.#newRequest();
    (cluster.settings.config.disableProposalForwarding ? leader : client).propose(text);
    this.#settle();
    for (const member of members)
      this.#check(
        rules['raft-serves'],
        hasApplied(member, text),
        () => `${member.id} has not applied a proposal to ${leader.id}`,
      );
  }

  /** Splits the members at random, lets them return, and returns the leader after that. */
  #checkPartition(leader: TestMember, members: readonly TestMember[]): TestMember | undefined {
    const cluster = this.#cluster;
    const { preVote, checkQuorum } = cluster.settings.config;
    const { confState } = leader;
    const { term } = leader.node;
    const near = members.filter((one) => one === leader || this.#random(2) === 0);
    const far = members.filter((one) => !near.includes(one));
    const majority = [near, far].find(
      (side) => missingMajority(confState, (id) => side.some((one) => one.id === id)) === undefined,
    );
    // At first only the links to the leader fail, while all logs are still equal.
    if (preVote && majority === near) {
      for (const { id } of far) cluster.cut(leader.id, id);
      this.#tick(2 * this.#electionTicks);
    }
    cluster.split([near, far]);
    // A transfer to an unreachable member must not block proposals permanently.
    if (far.length > 0 && this.#random(2) === 0) leader.node.transferLeader(this.#pick(far).id);
    this.#tick(2 * this.#electionTicks);
    if (checkQuorum && majority !== near)
      this.#check(
        rules['raft-check-quorum'],
        leader.node.role !== 'leader',
        () =>
          `${leader.id} still leads term ${term}, but reaches only ${near.map(({ id }) => id).join(', ')}`,
      );
    if (majority !== undefined) {
      if (this.#converge(majority, 0) === undefined) return undefined;
      // The other side then needs a snapshot.
      if (this.#random(2) === 0) for (const member of majority) member.compact();
    }
    cluster.split([members]);
    const successor = this.#converge(members);
    if (preVote && majority === near)
      this.#check(
        rules['raft-pre-vote'],
        leader.node.term === term && leader.node.role === 'leader',
        () => `${leader.id} lost its term ${term} when ${far.map(({ id }) => id).join(', ')} returned`,
      );
    return successor;
  }

  #checkTransfer(leader: TestMember, members: readonly TestMember[]): void {
    const target = this.#pick(members);
    const expected = isVoter(leader.confState, target.id) ? target : leader;
    // The target then has to catch up first.
    if (this.#random(2) === 0) leader.propose(this.#newRequest());
    this.#pick(members).node.transferLeader(target.id);
    this.#settle();
    this.#check(
      rules['raft-serves'],
      expected.node.role === 'leader',
      () => `${expected.id} does not lead after a transfer from ${leader.id} to ${target.id}`,
    );
  }

  #tick(ticks: number): void {
    for (let i = 0; i < ticks; i++) {
      for (const { node } of this.#cluster.members) node.tick();
      this.#settle();
    }
  }

  #settle(): void {
    this.#check(
      rules['raft-converges'],
      this.#cluster.settle(),
      () => 'the members exchange messages forever',
    );
  }

  /** The text exceeds the smallest limit on uncommitted bytes, so a leader that leaks that quota drops it. */
  #newRequest(): string {
    return `request ${++this.#requests} after the faults of ${this.#seed}`;
  }

  #pick<T>(values: readonly T[]): T {
    return values[this.#random(values.length)]!;
  }
}

function hasApplied({ applied }: TestMember, text: string): boolean {
  return applied.findLast((entry) => entry.endsWith(text)) !== undefined;
}
