name: campaign-with-unapplied-change
component: raft
settings: {voters: 1, learners: 0, spares: 0, attemptsPerWrite: 1, ticksPerMove: 2, lossPercent: 3, weights: {deliver: 400, beginWrite: 150, endWrite: 160, tick: 19, propose: 58, read: 0, setAside: 12, bringBack: 0, proposeConfChange: 21, crash: 5, partition: 0, transfer: 8, reportUnreachable: 10, reportSnapshot: 0, forgetLeader: 3, campaign: 12, compact: 80}, config: {electionTicks: 5, preVote: true, checkQuorum: true, keepsElectionTimer: false, asyncStorageWrites: true, stepDownOnRemoval: true, disableProposalForwarding: false, maxSizePerMessageBytes: 1, inflightMessagesMax: 1}}
timeline: [{at: 1ms, moves: 1579477402}, {at: 2ms, moves: 1594179245}, {at: 3ms, moves: 702176135}]
duration: 120ms
