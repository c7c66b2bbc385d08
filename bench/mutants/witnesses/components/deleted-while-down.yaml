name: deleted-while-down
about: A pod is force-deleted while its kubelet is not running.
cluster: {servers: 1, agents: 1, timing: fast-failover}
objects:
  - {apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {terminationGracePeriodSeconds: 1, containers: [{name: main, image: web}]}}
timeline:
  - {when: {pods-running: {count: 1}}, kill: agent-1}
  - {at: +0s, delete: {pod: web, grace-period: 0s}}
  - {at: +1s, restart: agent-1}
expect: {always: [no-orphan-containers]}
duration: 1s
