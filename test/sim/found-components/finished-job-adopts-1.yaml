# A finished Job adopts no pods.
name: finished-job-adopts
component: job
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: jobs, object: { metadata: { name: web }, spec: { manualSelector: true, completions: 0, selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { restartPolicy: Never, containers: [{ name: main, image: app }] } } } } } }
  - { at: 5s, create: { resource: pods, object: { metadata: { name: stray, labels: { app: web } }, spec: { restartPolicy: Never, containers: [{ name: main, image: app }] } } } }
duration: 60s
