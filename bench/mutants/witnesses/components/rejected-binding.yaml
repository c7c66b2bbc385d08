name: rejected-binding
about: The first binding of a pod fails.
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
  - {when: {pods-running: {count: 1}}, reject-write: {component: scheduler, resource: pods/binding}}
  - {at: +0s, scale: {deployment: web, replicas: 2}}
expect: {always: [cluster-converges]}
duration: 1s
