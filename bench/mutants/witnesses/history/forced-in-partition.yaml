name: forced-in-partition
component: store-history
settings: {program: etcd, members: 3, backendCommitMillis: 5000, preVote: true}
timeline:
  - {at: 0s, start: 0}
  - {at: 0s, start: 1}
  - {at: 0s, start: 2}
  - {at: 3s, kill: 2}
  - {at: 3s, cut: 0}
  - {at: 3s, recover: [0, true, true]}
  - {at: 3s, recover: [1, true, true]}
duration: 12s
