# A bug in the Job controller, reproduced by seed 1. The creation of a pod timed out and took effect after its retry.
# The controller kept both pods for one completion, because it only deleted the pods beyond `parallelism`.
name: job-keeps-surplus-pod
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: work}
    spec:
      suspend: true
      completions: 1
      parallelism: 2
      template: {spec: {restartPolicy: Never, containers: [{name: main, image: work}]}}
behaviours:
  - {image: work, exit: never}
timeline:
  - {at: 2s, delay-write: {component: job, resource: pods, by: 2s, timeout: 200ms}}
  - {at: +10ms, patch: {job: work, merge: {spec: {suspend: false}}}}
expect: {always: []}
duration: 5s
