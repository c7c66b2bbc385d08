# An agent and a server join with tokens, and a node renews its certificates, while the controllers' leader and
# the joining agent crash.
name: join-under-faults
about: Interrupted joins and certificate renewals complete.
cluster:
  timing: fast-failover
  servers: 3
  spares: 1
  agents: [{count: 1}, {count: 1, zone: b, joined: false}]
objects:
  - apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: logs}
    spec:
      selector: {matchLabels: {app: logs}}
      template:
        metadata: {labels: {app: logs}}
        spec:
          containers: [{name: main, image: fluent-bit:3}]
timeline:
  - {when: {pods-running: {count: 1}}, join: agent-2}
  - {at: +300ms, crash: {host: agent-2, after-events: 1..60}}
  - {at: +0ms, renew: agent-1}
  - {at: +50ms, crash: controller-leader, as: lost}
  - {at: +2s, restart: [lost, agent-2]}
  - {at: +1s, join: server-4}
expect:
  always: [election-safety, state-machine-safety]
  finally:
    - pods-running: {count: 2}
    - cel: leases.filter(l, l.metadata.name.startsWith('apiserver-')).size() == 4
    - converged: true
  within: 60s
duration: 1s
