# A pod that arrives after its Job has failed is not deleted if the Job's deletion orphans it.
name: job-1023400025821
component: job
settings: {variant: 3}
timeline:
  - {at: 0ms, create: {resource: jobs, object: {spec: {template: {spec: {containers: [{name: main, image: app}], restartPolicy: Never}}, parallelism: 2, completions: 3, podFailurePolicy: {rules: [{action: Count, onExitCodes: {operator: In, values: [1], containerName: main}}, {action: Ignore, onPodConditions: [{type: DisruptionTarget}, {type: DisruptionTarget}]}, {action: FailJob, onExitCodes: {operator: In, values: [1]}}]}, completionMode: Indexed, backoffLimitPerIndex: 0}, metadata: {name: work, namespace: default}}}}
  - {at: 182ms, pod-state: {pod: 9, state: failed, exitCode: 1}}
  - {at: 9256ms, patch: {resource: jobs, object: 0, patch: {spec: {suspend: true}}}}
  - {at: 9600ms, fault: {effect: late, for: 3122ms, target: pods, times: 4, sticky: true, delay: 17927ms}}
  - {at: 9601ms, patch: {resource: jobs, object: 0, patch: {spec: {suspend: false}}}}
  - {at: 12439ms, pod-state: {pod: 8, state: disrupted}}
  - {at: 17201ms, stale: {resource: jobs, for: 8294ms, end: resume}}
  - {at: 17215ms, pod-state: {pod: 3, state: succeeded}}
  - {at: 17215ms, race: {resource: jobs, nth: 3, how: delete}}
duration: 600000ms
