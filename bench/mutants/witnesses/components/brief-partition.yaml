name: brief-partition
about: A node is unreachable for long enough that its pod is marked as not ready.
cluster: {servers: 1, agents: 1, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 1
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers: [{name: main, image: web}]
timeline:
  - {when: {pods-running: {count: 1}}, cut: agent-1}
  - {at: +7s, heal: all}
expect: {always: [cluster-converges]}
duration: 1s
