# An adoption replaces a reference to the same owner instead of repeating it.
name: adopted-by-plain-owner
component: deployment
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: deployments, object: { metadata: { name: web }, spec: { selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "app" }] } } } } } }
  - { at: 2s, set-owner: { resource: replicasets, object: 0, owner: { resource: deployments, object: 0 }, controller: false, blockOwnerDeletion: false } }
duration: 60s
