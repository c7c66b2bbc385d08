# A CronJob broke its concurrency policy, because the controller's cache did not show the previous Job yet.
# Run with seed 1.
name: cronjob-stale-jobs
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: batch/v1
    kind: CronJob
    metadata: {name: forbid}
    spec:
      schedule: "@every 2s"
      concurrencyPolicy: Forbid
      jobTemplate: &job {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: slow}]}}}}
  - apiVersion: batch/v1
    kind: CronJob
    metadata: {name: replace}
    spec: {schedule: "@every 2s", concurrencyPolicy: Replace, jobTemplate: *job}
behaviours: [{image: slow, exit: {after: 60m, code: 0}}]
timeline:
  - {at: 4s, lag-informer: {component: controller-manager, resource: jobs, for: 8s}}
  - {at: 4s, clock: {host: [servers, agents], jump: +60s}}
  - {at: 7s, clock: {host: [servers, agents], jump: +60s}}
  - {at: 10s, clock: {host: [servers, agents], jump: +60s}}
expect:
  always:
    - cronjob-rules
    - cel: "size(jobs.filter(j, j.metadata.name.startsWith('forbid'))) <= 1"
    - cel: "size(jobs.filter(j, j.metadata.name.startsWith('replace'))) <= 1"
  eventually: [{within: 5s, cel: "size(jobs) == 2"}]
duration: 13s
