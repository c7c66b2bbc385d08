name: restore-on-all
component: store-history
settings: {program: server, members: 3, backendCommitMillis: 5000, preVote: true}
timeline:
  - {at: 0s, start: 0}
  - {at: 0s, start: 1}
  - {at: 0s, start: 2}
  - {at: 2s, save: 0}
  - {at: 3s, kill: 0}
  - {at: 3s, kill: 1}
  - {at: 3s, kill: 2}
  - {at: 3s, restore: [0, true]}
  - {at: 3s, restore: [1, true]}
  - {at: 3s, restore: [2, true]}
  - {at: 4s, start: 0}
  - {at: 5s, start: 1}
duration: 6s
