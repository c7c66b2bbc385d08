name: recovery-beside-stopped
component: store-history
settings: {program: server, members: 3, backendCommitMillis: 5000, preVote: true}
timeline:
  - {at: 0s, start: 0}
  - {at: 0s, start: 1}
  - {at: 0s, start: 2}
  - {at: 2s, kill: 0}
  - {at: 5s, kill: 1}
  - {at: 5s, kill: 2}
  - {at: 5s, recover: [0, true, false]}
duration: 7s
