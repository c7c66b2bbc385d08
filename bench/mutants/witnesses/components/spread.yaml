name: spread
about: Pods are added to a spread Deployment while those of one node are terminating.
cluster: {servers: 1, agents: 2, timing: fast-failover}
behaviours: [{image: web, stop: 3s}]
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          topologySpreadConstraints:
            - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
          containers: [{name: main, image: web}]
timeline:
  - {when: {pods-running: {count: 4}}, drain: agent-1}
  - {at: +0s, uncordon: agent-1}
expect: {always: [valid-placement]}
duration: 1s
