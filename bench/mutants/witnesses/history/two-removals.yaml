name: two-removals
component: store-history
settings: {program: server, members: 4, backendCommitMillis: 5000, preVote: true}
timeline:
  - {at: 0s, start: 0}
  - {at: 0s, start: 1}
  - {at: 0s, start: 2}
  - {at: 0s, start: 3}
  - {at: 2s, kill: 3}
  - {at: 5s, remove: [1, 2]}
duration: 6s
