# A Job that loses its owner is no longer listed as active.
name: cronjob-loses-job
component: cronjob
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: cronjobs, object: { metadata: { name: tick }, spec: { schedule: "@hourly", jobTemplate: { spec: { template: { spec: { restartPolicy: Never, containers: [{ name: main, image: app }] } } } } }, status: { lastScheduleTime: "2025-12-31T12:00:00Z" } } } }
  - { at: 30s, patch: { resource: jobs, object: 0, patch: { metadata: { ownerReferences: null } } } }
duration: 60s
