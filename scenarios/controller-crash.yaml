# The controllers' host crashes before and after individual writes, and is paused until it loses its lease. No
# pod may be duplicated or leaked (Sieve, OSDI 2022: intermediate states). When the paused API server resumes,
# fencing must reject the old leader's pending writes.
name: controller-crash
about: Controllers crash in the middle of their work, or resume after losing their lease.
cluster: {servers: 3, agents: 2, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, crash-point: {host: servers, point: client.after-write, nth: 1..20, restart-after: 500ms..2s}}
  - {at: +100ms, scale: {rc: hello, replicas: 8}}
  - {at: +8s, crash-point: {host: servers, point: client.before-write, nth: 1..20, restart-after: 500ms..2s}}
  - {at: +100ms, scale: {rc: hello, replicas: 2}}
  - {at: +10s, pause: {host: leader, for: 8s}, else: skip}
  - {at: +100ms, scale: {rc: hello, replicas: 5}}
expect:
  always: [no-zombie-writes, no-double-bind, at-most-one-running, no-overcommit, caches-forward, no-hot-loop]
  finally: [{pods-running: {count: 5, labels: {app: hello}}}, {processes-running: {count: 5}}]
  within: 60s
duration: 30s
