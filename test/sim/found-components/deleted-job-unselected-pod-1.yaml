# A terminating Job also stops tracking a pod that it no longer selects.
name: deleted-job-unselected-pod
component: job
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: jobs, object: { metadata: { name: web }, spec: { manualSelector: true, selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { restartPolicy: Never, containers: [{ name: main, image: app }] } } } } } }
  - { at: 1s, restart: { how: stop, after: 10s } }
  - { at: 5s, patch: { resource: pods, object: 0, patch: { metadata: { labels: { app: db } } } } }
  - { at: 6s, delete: { resource: jobs, object: 0, propagationPolicy: Foreground } }
duration: 60s
