name: stale-list
about: A pod moves while server-1 is cut off. Its old node reboots and connects to server-1 first.
cluster: {servers: 3, agents: 2, timing: fast-failover}
objects: [{file: ../../../../scenarios/manifests/db.yaml}]
timeline:
  - {when: {pods-running: {count: 1}}, drain: agent-2}
  - {at: +0s, recreate: {pod: db-0}}
  - {when: {pods-running: {count: 1}}, uncordon: agent-2}
  - {at: +1s, cut: [server-1, server-2]}
  - {at: +0s, cut: [server-1, server-3]}
  - {at: +0s, drain: agent-1}
  - {at: +0s, recreate: {pod: db-0}}
  - {when: {pods-running: {count: 1}}, crash: agent-1}
  - {at: +100ms, restart: agent-1}
  - {at: +5s, heal: all}
expect: {always: [at-most-one-running, caches-forward]}
duration: 1s
