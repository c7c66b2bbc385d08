name: job-completions
about: A Job runs five pods, two at a time, while the pod informer lags.
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: work}
    spec:
      completions: 5
      parallelism: 2
      template: {metadata: {labels: {app: work}}, spec: {restartPolicy: Never, containers: [{name: main, image: work}]}}
behaviours:
  - {image: work, exit: {after: 1s, code: 0}}
timeline:
  - {at: 2s, lag-informer: {component: controller-manager, resource: pods, for: 5s, by: 200ms}}
expect: {always: [job-rules]}
duration: 10s
