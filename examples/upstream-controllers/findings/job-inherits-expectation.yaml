# A Job is deleted and created again while the controller creates its pod. Expectations are stored by name, and the
# old Job's pod does not count for the new one. The new Job therefore waits for a pod that never comes.
#
# Upstream report: https://github.com/kubernetes/kubernetes/issues/131917
name: job-inherits-expectation
cluster: {servers: 1, agents: 1, control-plane: lean, timing: fast-failover}
behaviours: [{image: backup, exit: never}]
objects:
  - &backup
    apiVersion: batch/v1
    kind: Job
    metadata: {name: backup}
    spec:
      suspend: true
      template:
        metadata: {labels: {app: backup}}
        spec: {restartPolicy: Never, containers: [{name: main, image: backup}]}
timeline:
  - {at: 4s, delay-write: {component: job, resource: pods, verb: create, by: 3s}}
  - {at: 5s, patch: {job: backup, merge: {spec: {suspend: false}}}}
  - {at: 6s, delete: {job: backup}}
  - {at: 7s, apply: *backup}
  - {at: 9s, patch: {job: backup, merge: {spec: {suspend: false}}}}
expect: {always: [cluster-converges]}
duration: 10s
