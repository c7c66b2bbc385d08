name: full-nodes
about: More pods than fit are created at once.
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 0
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers: [{name: main, image: web, resources: {requests: {cpu: "3"}}}]
timeline:
  - {at: 3s, scale: {deployment: web, replicas: 12}}
expect: {always: [no-overcommit]}
duration: 1s
