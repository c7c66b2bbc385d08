name: recreate
about: A Deployment with the Recreate strategy replaces pods that take two seconds to stop.
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      strategy: {type: Recreate}
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
behaviours:
  - {image: web, stop: 2s}
timeline:
  - {when: {pods-running: {count: 2, labels: {app: web}}}, rollout: {restart: {deployment: web}}}
expect: {always: [rollout-bounds]}
duration: 7s
