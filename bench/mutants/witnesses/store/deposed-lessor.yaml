name: deposed-lessor
about: Leaders are paused for less than a TTL while clients renew leases.
cluster: {store: 3, tick: 20ms, election-ticks: 5}
workload: {lease: {holders: 20, keys: 1}}
timeline:
  - {at: 0ms, at-point: {host: servers, point: raft.elected, fault: pause, after: 1s..2s, for: 1200ms..1800ms, times: 20}}
expect: {always: [lease-rules]}
duration: 20s
