# An event does not postpone the next run of `@every`.
name: cronjob-interval-after-event
component: cronjob
settings: { variant: 0 }
timeline:
  - { at: 1s, create: { resource: cronjobs, object: { metadata: { name: tick }, spec: { schedule: "@every 90s", jobTemplate: { spec: { template: { spec: { restartPolicy: Never, containers: [{ name: main, image: app }] } } } } } } } }
  - { at: 50s, patch: { resource: cronjobs, object: 0, patch: { metadata: { labels: { a: b } } } } }
duration: 60s
