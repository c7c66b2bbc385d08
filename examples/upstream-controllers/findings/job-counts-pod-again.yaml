# The controller removes the tracking finalizer of a deleted pod, and the response is lost. The retry gets NotFound,
# which clears the expectation that guards against a stale cache. Each sync then counts the cached pod again until the
# cache catches up, so a Job can complete, or exceed its backoffLimit, with one pod.
#
# https://github.com/kubernetes/kubernetes/issues/105200 is closed, and has the race without a lost response.
name: job-counts-pod-again
cluster: {servers: 1, agents: 1, control-plane: lean, timing: fast-failover}
behaviours: [{image: backup, exit: never}]
objects:
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: backup}
    spec:
      completions: 3
      template:
        metadata: {labels: {app: backup}}
        spec: {restartPolicy: Never, containers: [{name: main, image: backup}]}
timeline:
  - {at: 4s, lose-response: {component: job, resource: pods, verb: patch}}
  - {at: 5s, reject-write: {component: job, resource: pods, verb: create, count: 3}}
  - {at: 5s, delete: {pods: {app: backup}}}
  - {at: 5500ms, lag-informer: {component: controller-manager, resource: pods, for: 6s}}
expect: {always: [job-rules]}
duration: 12s
