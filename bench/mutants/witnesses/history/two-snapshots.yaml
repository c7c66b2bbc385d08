name: two-snapshots
component: store-history
settings: {program: etcd, members: 3, backendCommitMillis: 5000, preVote: true}
timeline:
  - {at: 0s, start: 0}
  - {at: 0s, start: 1}
  - {at: 0s, start: 2}
  - {at: 2s, save: 0}
  - {at: 4s, kill: 1}
  - {at: 4s, restore: [1, true]}
  - {at: 4s, kill: 2}
  - {at: 4s, restore: [2, true]}
  - {at: 4100ms, save: 0}
  - {at: 4200ms, restore: [0, true]}
duration: 8s
