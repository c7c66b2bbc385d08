import type { Mutant } from '../mutant.ts';

/** Bugs in elections, replication, commitment, reads and membership changes. */
export const raftMutants: readonly Mutant[] = [
  {
    name: 'vote-without-fsync',
    about: 'A change of the term or the vote is not synced before the vote is sent.',
    edits: [
      {
        file: 'src/raft/raw-node.ts',
        find: '      snapshot !== undefined ||\n      term !== this.#hardState.term ||\n      vote !== this.#hardState.vote;',
        replace: '      snapshot !== undefined;',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/election.yaml'],
  },
  {
    name: 'vote-forgotten-at-restart',
    about: 'A member recovers its term but not its vote, so it can vote twice in one term.',
    edits: [
      {
        file: 'src/raft/raft-state.ts',
        find: 'this.vote = hardState.vote;',
        replace: 'this.vote = noMember;',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/restart-after-vote.yaml'],
    witnessSeeds: 20,
  },
  {
    name: 'vote-by-log-length',
    about: 'A voter compares only the lengths of the logs, and ignores their last terms.',
    edits: [
      {
        file: 'src/raft/log.ts',
        find: 'return term > lastTerm || (term === lastTerm && index >= this.lastIndex);',
        replace: 'return index >= this.lastIndex;',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/leader-churn.yaml'],
    witnessSeeds: 20,
  },
  {
    name: 'half-of-the-votes-elect',
    about:
      'A candidate wins with exactly half of the votes, so an even number of members can have two leaders.',
    edits: [
      {
        file: 'src/raft/quorum.ts',
        find: 'const needed = majorityCount(voters.length);',
        replace: 'const needed = Math.ceil(voters.length / 2);',
      },
    ],
    witnesses: ['bench/mutants/witnesses/raft/half-of-the-votes-elect.yaml'],
  },
  {
    name: 'campaign-with-unapplied-change',
    about:
      'A member campaigns before it has applied a committed membership change, and so with an outdated quorum.',
    edits: [
      { file: 'src/raft/raft.ts', find: ' || hasUnappliedConfChange(state)) return;', replace: ') return;' },
    ],
    witnesses: ['bench/mutants/witnesses/raft/campaign-with-unapplied-change.yaml'],
  },
  {
    name: 'no-pre-vote',
    about:
      'Members campaign without PreVote and CheckQuorum, so a partial partition deposes leader after leader.',
    upstream: 'Cloudflare, 2020-11-02',
    edits: [
      {
        file: 'src/etcd/member/options.ts',
        find: 'preVote: true,\n    checkQuorum: true,',
        replace: 'preVote: false,\n    checkQuorum: false,',
      },
    ],
    witnesses: ['scenarios/byzantine-switch.yaml'],
  },
  {
    name: 'commit-earlier-term',
    about: 'A leader commits an entry of an earlier term by counting its replicas (Raft, figure 8).',
    edits: [
      {
        file: 'src/raft/leader.ts',
        find: 'if (index <= log.committed || !log.matches(index, term)) return false;',
        replace: 'if (index <= log.committed) return false;',
      },
    ],
    witnesses: ['examples/raft/figure-8.yaml', 'bench/mutants/witnesses/store/leader-churn.yaml'],
    witnessSeeds: 20,
  },
  {
    name: 'leader-counts-unsynced-entries',
    about: 'A leader counts its own copy of an entry before its fsync has finished.',
    edits: [
      {
        file: 'src/raft/progress-tracker.ts',
        find: 'incoming[i] = this.#incoming[i]!.match;',
        replace:
          'incoming[i] = this.#incoming[i] === this.get(this.#state.id) ? this.#state.log.lastIndex : this.#incoming[i]!.match;',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/concurrent-changes.yaml'],
  },
  {
    name: 'heartbeat-commits-unmatched-suffix',
    about:
      "Heartbeats carry the leader's full commit index, which a follower applies to its own, unmatched entries.",
    edits: [
      {
        file: 'src/raft/replication.ts',
        find: 'Math.min(this.#tracker.of(to).match, log.committed) as Index;',
        replace: 'log.committed;',
      },
      {
        file: 'src/raft/follower.ts',
        find: 'state.log.commitTo(message.commit);',
        replace: 'state.log.commitTo(Math.min(message.commit, state.log.lastIndex));',
      },
      {
        file: 'src/etcd/member/transport.ts',
        find: 'message.commit > lastIndex',
        replace: 'false',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/returning-leader.yaml'],
  },
  {
    name: 'stale-append-truncates',
    about: 'A follower truncates its log at every append, also if the entries match.',
    edits: [
      {
        file: 'src/raft/log.ts',
        find: 'entries.findIndex((entry) => !this.matches(entry.index, entry.term));',
        replace: 'entries.length > 0 ? 0 : -1;',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/resent-appends.yaml'],
  },
  {
    name: 'snapshot-keeps-conflicting-suffix',
    about:
      "A follower whose log reaches a snapshot's index commits its own entries, without comparing the term.",
    edits: [
      {
        file: 'src/raft/follower.ts',
        find: 'if (log.matches(index, term)) {',
        replace: 'if (index <= log.lastIndex) {',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/snapshot-over-suffix.yaml'],
  },
  {
    name: 'read-without-quorum',
    about: 'A leader serves linearizable reads without confirming that it still leads.',
    edits: [
      {
        file: 'src/raft/leader-reads.ts',
        find: "if (config.readOnly === 'lease-based') this.#respond",
        replace: 'if (true) this.#respond',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/deposed-leader.yaml'],
    witnessSeeds: 10,
  },
  {
    name: 'read-before-first-commit',
    about: 'A new leader returns its commit index to a read before it has committed in its own term.',
    edits: [
      {
        file: 'src/raft/leader-reads.ts',
        find: 'if (!log.matches(log.committed, term)) {',
        replace: 'if (false) {',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/leader-churn.yaml'],
    witnessSeeds: 20,
  },
  {
    name: 'read-joins-running-round',
    about: 'A read is confirmed by heartbeat responses that were sent before it arrived.',
    edits: [
      {
        file: 'src/raft/read-only.ts',
        find: 'round: this.#round + 1 }',
        replace: 'round: this.idle ? this.#round + 1 : this.#round }',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/late-read-index.yaml'],
  },
  {
    name: 'stale-read-index-response',
    about: 'A member accepts the response to an earlier ReadIndex request for later reads.',
    edits: [
      {
        file: 'src/etcd/member/linearizable-reads.ts',
        find: 'if (round === undefined || round.context !== state.context) return;',
        replace: 'if (round === undefined) return;',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/late-read-index.yaml'],
    witnessSeeds: 20,
  },
  {
    name: 'concurrent-membership-changes',
    about: 'A leader accepts a membership change while the previous one is uncommitted.',
    edits: [
      {
        file: 'src/raft/proposals.ts',
        find: '    if (changes) this.#pendingConfIndex = this.#state.log.lastIndex;\n',
        replace: '',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/concurrent-changes.yaml'],
  },
  {
    name: 'membership-change-before-first-commit',
    about: 'A new leader accepts a membership change before it has committed in its own term.',
    upstream: 'Ongaro, raft-dev 2015',
    edits: [
      {
        file: 'src/raft/proposals.ts',
        find: 'emptyBytes }]);\n    this.#pendingConfIndex = state.log.lastIndex;',
        replace: 'emptyBytes }]);\n    this.#pendingConfIndex = 0;',
      },
    ],
    witnesses: ['scenarios/membership-across-terms.yaml'],
    witnessSeeds: 40,
  },
  {
    name: 'learner-counts-toward-commit',
    about: "A leader counts learners' acknowledgements toward the quorum.",
    edits: [
      {
        file: 'src/raft/progress-tracker.ts',
        find: 'membership.confState.voters.map((voter)',
        replace: 'membership.members.map((voter)',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/concurrent-changes.yaml'],
    witnessSeeds: 10,
  },
];
