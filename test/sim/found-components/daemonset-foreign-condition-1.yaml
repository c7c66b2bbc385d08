# The status keeps another controller's condition.
name: daemonset-foreign-condition
component: daemonset
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: daemonsets, object: { metadata: { name: web }, spec: { selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "app" }] } } } } } }
  - { at: 2s, patch: { resource: daemonsets, object: 0, subresource: status, patch: { status: { conditions: [{ type: example.com/Checked, status: "True" }] } } } }
duration: 60s
