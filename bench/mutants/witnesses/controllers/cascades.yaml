name: cascades
about: One Deployment is deleted in the foreground. Another orphans its ReplicaSet while writes fail.
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: api}
    spec:
      replicas: 1
      selector: {matchLabels: {app: api}}
      template: {metadata: {labels: {app: api}}, spec: {containers: [{name: main, image: api}]}}
behaviours:
  - {image: web, stop: 1s}
timeline:
  - {when: {pods-running: {count: 2, labels: {app: web}}}, delete: {deployment: web, cascade: foreground}}
  - {at: +2s, reject-write: {component: garbage-collector, resource: replicasets, verb: patch, count: 3}}
  - {at: +10ms, delete: {deployment: api, cascade: orphan}}
expect: {always: [justified-deletions, ownership-rules]}
duration: 5s
