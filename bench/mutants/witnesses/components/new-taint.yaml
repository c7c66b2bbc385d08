name: new-taint
about: A node is tainted before pods are created.
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers: [{name: main, image: web}]
timeline:
  - {when: {pods-running: {count: 2}}, patch: {node: agent-1, merge: {spec: {taints: [{key: repair, effect: NoSchedule}]}}}}
  - {at: +1s, scale: {deployment: web, replicas: 6}}
expect: {always: [valid-placement]}
duration: 1s
