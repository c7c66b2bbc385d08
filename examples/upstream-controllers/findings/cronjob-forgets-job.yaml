# The response to the creation of a Job is lost. The retry gets AlreadyExists, and syncCronJob then fetches the Job
# with an empty namespace, which fails. The Job never enters status.active, so the next one starts beside it in spite
# of Forbid.
#
# Upstream report: https://github.com/kubernetes/kubernetes/issues/136918
name: cronjob-forgets-job
cluster: {servers: 1, agents: 1, control-plane: lean, timing: fast-failover}
behaviours: [{image: backup, exit: never}]
objects:
  - apiVersion: batch/v1
    kind: CronJob
    metadata: {name: backup}
    spec:
      schedule: '* * * * *'
      concurrencyPolicy: Forbid
      jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: backup}]}}}}
timeline:
  - {at: 5s, lose-response: {component: cronjob, resource: jobs, verb: create}}
expect: {always: [cronjob-rules]}
duration: 150s
