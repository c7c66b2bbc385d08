name: slow-cronjob
about: A Job of a CronJob that forbids concurrency is still running when the next one is due.
cluster: {servers: 1, agents: 1, timing: fast-failover}
objects:
  - apiVersion: batch/v1
    kind: CronJob
    metadata: {name: work}
    spec:
      schedule: '* * * * *'
      concurrencyPolicy: Forbid
      jobTemplate:
        spec:
          template: {metadata: {labels: {app: work}}, spec: {restartPolicy: Never, containers: [{name: main, image: work}]}}
behaviours:
  - {image: work, exit: {after: 90s, code: 0}}
expect: {always: [cronjob-rules]}
duration: 125s
