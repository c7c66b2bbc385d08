# `@every` runs even if its starting deadline is shorter than the interval.
name: cronjob-interval-with-deadline
component: cronjob
settings: { variant: 0 }
timeline:
  - { at: 1s, create: { resource: cronjobs, object: { metadata: { name: tick }, spec: { schedule: "@every 90s", startingDeadlineSeconds: 80, jobTemplate: { spec: { template: { spec: { restartPolicy: Never, containers: [{ name: main, image: app }] } } } } } } } }
duration: 60s
