name: rolling-update
about: A Deployment replaces pods that take two seconds to become available.
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      minReadySeconds: 2
      strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 1}}
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
timeline:
  - {at: 7s, rollout: {restart: {deployment: web}}}
expect: {always: [rollout-bounds]}
duration: 12s
