# The status keeps another controller's condition.
name: statefulset-foreign-condition
component: statefulset
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: statefulsets, object: { metadata: { name: web }, spec: { selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "app" }] } } } } } }
  - { at: 2s, patch: { resource: statefulsets, object: 0, subresource: status, patch: { status: { conditions: [{ type: example.com/Checked, status: "True" }] } } } }
duration: 60s
