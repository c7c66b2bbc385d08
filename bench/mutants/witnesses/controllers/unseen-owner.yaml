name: unseen-owner
about: A Deployment creates a ReplicaSet while the informer of ReplicaSets lags, and is then deleted in the foreground.
cluster: {servers: 1, agents: 2}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
behaviours:
  - {image: web, stop: 1s}
timeline:
  - {when: {pods-running: {count: 2, labels: {app: web}}}, lag-informer: {component: controller-manager, resource: replicasets, for: 1s}}
  - {at: +10ms, rollout: {restart: {deployment: web}}}
  - {at: +3s, delete: {deployment: web, cascade: foreground}}
expect: {always: [justified-deletions, ownership-rules]}
duration: 8s
