name: lost-node
about: A node is lost, and the first attempt to mark its pod as not ready fails.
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
  - {when: {pods-running: {count: 1}}, reject-write: {component: controller-manager, resource: pods/status}}
  - {at: +0s, crash: agent-1}
  - {at: +7s, heal: all}
expect: {always: [cluster-converges]}
duration: 1s
