# A pod is recreated under the same name on another node, while the old node's agent restarts and connects to
# a stale API server. The agent must not run the deleted pod (Kubernetes issue 59848).
name: stale-statefulset
about: At most one db-0 runs, even if an agent reads from a stale API server.
cluster: {servers: 3, agents: 2}
objects:
  - file: manifests/db.yaml
timeline:
  - {when: {pods-running: {count: 1, labels: {app: db}}}, cut: [server-2, server-1]}
  - {at: +0s, cut: [server-2, server-3]}
  - {at: +1s, recreate: {pod: db-0}}
  - {at: +3s, restart: agent-1}
  - {at: +0s, restart: agent-2}
  - {at: +4s, cut: [agent-1, server-1]}
  - {at: +0s, cut: [agent-1, server-3]}
  - {at: +5s, recreate: {pod: db-0}}
  - {at: +8s, heal: all}
expect:
  always: [linearizable, no-lost-ack, no-double-bind, at-most-one-running, caches-forward, no-zombie-writes, no-hot-loop]
  finally: [{pods-running: {count: 1, labels: {app: db}}}, {processes-running: {count: 1}}]
  within: 60s
duration: 30s
