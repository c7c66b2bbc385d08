# Two claim templates with one name give the pod one volume.
name: statefulset-repeated-claim-template
component: statefulset
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: statefulsets, object: { metadata: { name: web }, spec: { volumeClaimTemplates: [{ metadata: { name: a }, spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } } }, { metadata: { name: a }, spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } } }], selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: main, image: "app" }] } } } } } }
duration: 60s
