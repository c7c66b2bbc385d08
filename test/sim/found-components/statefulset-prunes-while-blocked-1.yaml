# The history is pruned although a pod cannot be created.
name: statefulset-prunes-while-blocked
component: statefulset
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: pods, object: { metadata: { name: web-0 }, spec: { containers: [{ name: main, image: "app" }] } } } }
  - { at: 0s, create: { resource: statefulsets, object: { metadata: { name: web }, spec: { revisionHistoryLimit: 0, selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "app" }] } } } } } }
  - { at: 2s, patch: { resource: statefulsets, object: 0, patch: { spec: { template: { spec: { containers: [{ name: main, image: "app:1" }] } } } } } }
  - { at: 4s, patch: { resource: statefulsets, object: 0, patch: { spec: { template: { spec: { containers: [{ name: main, image: "app:2" }] } } } } } }
duration: 60s
