# Unready old pods get replacements at once, whatever maxSurge is.
name: daemonset-surge-of-unready-pods
component: daemonset
settings: { variant: 9 }
timeline:
  - { at: 0s, create: { resource: nodes, object: { metadata: { name: a } } } }
  - { at: 0s, create: { resource: nodes, object: { metadata: { name: b } } } }
  - { at: 0s, create: { resource: daemonsets, object: { metadata: { name: web }, spec: { minReadySeconds: 50, updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }, selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "app:2" }] } } } } } }
  - { at: 2s, patch: { resource: daemonsets, object: 0, patch: { spec: { template: { spec: { containers: [{ name: main, image: "app:1" }] } } } } } }
duration: 60s
