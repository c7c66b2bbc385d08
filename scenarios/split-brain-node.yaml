# A node is partitioned while its pods keep running. A controller's pods are replaced elsewhere, but a pod
# with a stable identity is not replaced until its node confirms that it has stopped. When the node returns,
# it stops the deleted pods (Kubernetes' pod safety guarantees).
name: split-brain-node
about: A partitioned node's replicas are replaced, but a pod with a stable identity never runs twice.
cluster: {servers: 3, agents: 3, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
  - file: manifests/db.yaml
timeline:
  - {when: {pods-running: {count: 1, labels: {app: db}}}, cut: agent-1}
  - {at: +1s, recreate: {pod: db-0}}
  - {at: +14s, heal: all}
  - {at: +5s, cut: agent-2}
  - {at: +14s, heal: all}
expect:
  always: [no-double-bind, at-most-one-running, no-overcommit, caches-forward, no-hot-loop]
  finally: [{pods-running: {count: 3, labels: {app: hello}}}, {pods-running: {count: 1, labels: {app: db}}}, {processes-running: {count: 4}}]
  within: 60s
duration: 30s
