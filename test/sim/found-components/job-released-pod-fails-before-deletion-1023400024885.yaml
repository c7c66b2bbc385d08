# A pod that was released while it ran fails before its delayed deletion arrives. That is not a second release.
name: job-1023400024885
component: job
settings: {variant: 7}
timeline:
  - {at: 0ms, create: {resource: jobs, object: {spec: {template: {spec: {containers: [{name: main, image: app}], restartPolicy: OnFailure}}, parallelism: 3, completions: 3, backoffLimit: 2, successPolicy: {rules: [{succeededIndexes: "1"}]}, completionMode: Indexed, backoffLimitPerIndex: 1}, metadata: {name: work, namespace: default}}}}
  - {at: 50ms, stale: {resource: pods, for: 1874ms, end: break}}
  - {at: 62ms, fault: {effect: late, for: 1253ms, target: pods, chance: 0.5, times: 6, delay: 2073ms}}
  - {at: 90ms, patch: {resource: jobs, object: 9, patch: {spec: {parallelism: 2}}}}
  - {at: 1314ms, pod-state: {pod: 5, state: failed, exitCode: 2}}
duration: 10000ms
