# A Job is deleted and created again while the controller's watch is broken, and its pod ends meanwhile. After the
# relist, the informer reports one update with a new UID. Only deleteJob would release the old Job's pods, so the pod
# keeps its tracking finalizer and stays terminating.
#
# No upstream report is known.
name: job-keeps-finalizer
cluster: {servers: 1, agents: 1, control-plane: lean, timing: fast-failover}
behaviours: [{image: backup, exit: never}]
objects:
  - &backup
    apiVersion: batch/v1
    kind: Job
    metadata: {name: backup}
    spec:
      podReplacementPolicy: Failed
      template:
        metadata: {labels: {app: backup}}
        spec: {restartPolicy: Never, containers: [{name: main, image: backup}]}
timeline:
  - {at: 5s, skip-events: {component: controller-manager, resource: jobs, for: 6s}}
  - {at: 6s, delete: {job: backup}}
  - {at: 6500ms, delete: {pods: {app: backup}}}
  - {at: 7s, apply: *backup}
expect: {always: [no-stalls]}
duration: 90s
