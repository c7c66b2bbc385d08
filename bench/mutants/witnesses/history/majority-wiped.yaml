name: majority-wiped
component: store-history
settings: {program: etcd, members: 3, backendCommitMillis: 5000, preVote: true}
timeline:
  - {at: 0s, start: 0}
  - {at: 0s, start: 1}
  - {at: 0s, start: 2}
  - {at: 4s, crash: 0}
  - {at: 4s, wipe: 1}
  - {at: 4s, wipe: 2}
  - {at: 4s, start: 1}
  - {at: 4s, start: 2}
duration: 9s
