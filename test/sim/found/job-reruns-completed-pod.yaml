# A bug in the Job controller, reproduced by seed 1. Its cache of pods showed a succeeded pod without the tracking
# finalizer, and its cache of Jobs did not show yet that the pod had been recorded. It ran the pod again.
name: job-reruns-completed-pod
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: work}
    spec:
      completions: 2
      template: {metadata: {labels: {app: work}}, spec: {restartPolicy: Never, containers: [{name: main, image: work, readinessProbe: {tcpSocket: {port: 80}}}]}}
behaviours:
  - {image: work, ready: 10m, exit: {after: 1s, code: 0}}
timeline:
  - {at: 2200ms, delete: {pods: {app: work}, count: 1}}
  - {at: 3700ms, lag-informer: {component: controller-manager, resource: jobs, for: 5s}}
expect: {always: [job-rules]}
duration: 6s
