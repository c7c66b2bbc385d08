name: forced-with-learner
component: store-history
settings: {program: etcd, members: 3, backendCommitMillis: 5000, preVote: true}
timeline:
  - {at: 0s, start: 0}
  - {at: 0s, start: 1}
  - {at: 0s, start: 2}
  - {at: 3s, kill: 1}
  - {at: 3s, kill: 2}
  - {at: 3s, recover: [0, true, true]}
  - {at: 4s, start: 1}
  - {at: 5500ms, join: [1, false]}
  - {at: 6s, kill: 1}
  - {at: 6s, recover: [0, true, true]}
duration: 9s
