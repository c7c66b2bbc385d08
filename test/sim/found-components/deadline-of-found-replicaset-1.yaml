# A rollout times out even if the condition of its start was never stored.
name: deadline-of-found-replicaset
component: deployment
settings: { variant: 9 }
timeline:
  - { at: 0s, create: { resource: deployments, object: { metadata: { name: web }, spec: { progressDeadlineSeconds: 20, selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "app:2" }] } } } } } }
  - { at: 2s, patch: { resource: deployments, object: 0, subresource: status, patch: { status: { conditions: null } } } }
duration: 60s
