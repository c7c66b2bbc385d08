# ReplicaFailure keeps its timestamps. This template is valid, but its pods are not.
name: deployment-keeps-failure-time
component: deployment
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: deployments, object: { metadata: { name: web }, spec: { selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { topologySpreadConstraints: [{ maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: { matchLabels: { app: web } }, matchLabelKeys: [app] }], containers: [{ name: main, image: "app" }] } } } } } }
duration: 60s
