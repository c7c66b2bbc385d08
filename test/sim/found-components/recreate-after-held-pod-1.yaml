# A finished pod that a finalizer holds is not terminating, and does not block Recreate.
name: recreate-after-held-pod
component: deployment
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: deployments, object: { metadata: { name: web }, spec: { strategy: { type: Recreate }, selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "app" }] } } } } } }
  - { at: 1s, patch: { resource: pods, object: 0, patch: { metadata: { finalizers: [example.com/hold] } } } }
  - { at: 2s, patch: { resource: deployments, object: 0, patch: { spec: { template: { spec: { containers: [{ name: main, image: "app:1" }] } } } } } }
duration: 60s
