# A bug in the Job controller, reproduced by seed 1. Its cache of pods showed a succeeded pod without the tracking
# finalizer, and its cache of Jobs did not show yet that the pod had been recorded. It ran the pod again.
name: job-reruns-completed-pod
cluster: {servers: 1, agents: 1, timing: fast-failover}
objects:
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: work}
    spec:
      completions: 1
      suspend: true
      template: {metadata: {labels: {app: work}}, spec: {restartPolicy: Never, containers: [{name: main, image: work, readinessProbe: {tcpSocket: {port: 80}}}]}}
behaviours:
  - {image: work, ready: 10m, exit: {after: 1s, code: 0}}
timeline:
  # The controller first sees the pod when it has succeeded, so the cached status shows no active pod.
  - {at: 3s, skip-events: {component: controller-manager, resource: pods, for: 2s}}
  - {at: +0s, patch: {job: work, merge: {spec: {suspend: false}}}}
  - {at: +500ms, lag-informer: {component: controller-manager, resource: jobs, for: 5s}}
expect: {always: [job-rules]}
duration: 6s
