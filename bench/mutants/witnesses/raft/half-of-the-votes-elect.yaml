name: half-of-the-votes-elect
component: raft
settings: {voters: 6, learners: 2, spares: 0, attemptsPerWrite: 10, ticksPerMove: 1, lossPercent: 10, weights: {deliver: 400, beginWrite: 150, endWrite: 160, tick: 7, propose: 58, read: 30, setAside: 12, bringBack: 0, proposeConfChange: 0, crash: 5, partition: 16, transfer: 8, reportUnreachable: 40, reportSnapshot: 0, forgetLeader: 0, campaign: 3, compact: 20}, config: {electionTicks: 5, preVote: true, checkQuorum: false, keepsElectionTimer: false, asyncStorageWrites: false, stepDownOnRemoval: true, disableProposalForwarding: false, maxSizePerMessageBytes: 1, inflightMessagesMax: 1}}
timeline: [{at: 119ms, heal: 1182399452}]
duration: 120ms
