name: late-write
about: A controller's write arrives after its successor has taken over.
cluster: {servers: 3, agents: 1, timing: fast-failover}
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
  - {when: {pods-running: {count: 1}}, delay-write: {component: replicaset, resource: pods, verb: create, by: 12s}}
  - {at: +0s, scale: {deployment: web, replicas: 2}}
  - {at: +500ms, kill: controller-leader, as: old}
  - {at: +500ms, restart: old}
  - {at: +13s, heal: all}
expect: {always: [no-zombie-writes]}
duration: 1s
