# Clients write the same objects through three API servers while the store loses its leader, one server is
# partitioned and one crashes. Lists and watches must match the store, no update may be lost, and a quota of
# five must admit at most five objects although each server runs admission independently.
name: api-races
about: Lists, watches, optimistic concurrency and quotas stay correct across API servers.
cluster: {servers: 3, agents: 0, timing: fast-failover}
objects:
  - {apiVersion: v1, kind: ResourceQuota, metadata: {name: few}, spec: {hard: {count/configmaps: "5"}}}
workload: {api: {writers: 9, readers: 3, pause: 50ms}}
timeline:
  - {at: 8s, crash: leader, as: first}
  - {at: +5s, restart: first}
  - {at: +4s, cut: "follower[0]"}
  - {at: +5s, heal: all}
  - {at: +3s, kill: "follower[1]", as: second}
  - {at: +3s, restart: second}
  - {at: +3s, pause: {host: leader, for: 3s}, else: skip}
expect:
  always: [api-consistent, no-lost-update, quota-enforced, caches-forward]
duration: 36s
