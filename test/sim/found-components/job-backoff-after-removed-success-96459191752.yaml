# A success resets the backoff although its pod is removed at once.
name: job-backoff-after-removed-success
component: job
settings:
  variant: 4
timeline:
  - {at: 0ms, create: {resource: jobs, object: {spec: {template: {spec: {containers: [{name: main, image: app}], restartPolicy: Never}}, parallelism: 5, completions: 3, completionMode: Indexed, backoffLimit: 2}, metadata: {name: work, namespace: default}}}}
  - {at: 831ms, pod-state: {pod: 2, state: succeeded}}
  - {at: 22590ms, patch: {resource: jobs, object: default/work, patch: {spec: {parallelism: null}}}}
  - {at: 22660ms, pod-state: {pod: 1, state: succeeded}}
  - {at: 22660ms, race: {resource: pods, nth: 1, how: delete}}
duration: 60000ms
