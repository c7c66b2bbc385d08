name: pod-deadline
about: A pod that is slow to stop exceeds its deadline.
cluster: {servers: 1, agents: 1, timing: fast-failover}
behaviours: [{image: web, stop: 3s}]
objects:
  - {apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {activeDeadlineSeconds: 2, containers: [{name: main, image: web}]}}
timeline:
  - {at: 7s, heal: all}
expect: {always: [no-orphan-containers]}
duration: 1s
