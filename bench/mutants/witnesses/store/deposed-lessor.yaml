name: deposed-lessor
about: Leaders with a long election timeout are cut from their peers while clients renew leases.
cluster: {store: 3, tick: 100ms, election-ticks: 10, request-timeout: 10s}
workload: {lease: {holders: 12, keys: 1}}
timeline:
  - {at: 0ms, at-point: {host: servers, point: raft.elected, fault: pause, after: 1s..3s, for: 6s..8s, times: 5}}
expect: {always: [lease-rules]}
duration: 30s
