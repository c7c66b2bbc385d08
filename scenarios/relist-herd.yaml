# All servers but one restart at once, so that many agents relist (Kubernetes pull request 86430). Each
# API server must list each kind from the store only once and serve the agents from its cache. The store stays
# available and the cluster settles.
name: relist-herd
about: Fifty agents lose their watches at the same time.
cluster: {servers: 3, agents: 50, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload: {kv: {clients: 2, keys: 2, pause: 200ms}}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, kill: server-1}
  - {at: +0s, kill: server-2}
  - {at: +300ms, restart: server-1}
  - {at: +0s, restart: server-2}
  - {at: +6s, kill: server-3}
  - {at: +500ms, restart: server-3}
expect:
  always: [linearizable, no-lost-ack, no-double-bind, caches-forward, no-hot-loop]
  bounds: {write-gap: 6s, store-lists: 400}
  finally: [{pods-running: {count: 3, labels: {app: hello}}}, {processes-running: {count: 3}}]
  within: 60s
duration: 15s
