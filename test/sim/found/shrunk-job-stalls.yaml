# An Indexed Job's completions were reduced, and then its parallelism changed, before its status had dropped the
# completed indexes beyond the new end. The API server refused that status forever. Run with seed 1.
name: shrunk-job-stalls
cluster: {servers: 1, agents: 1}
behaviours: [{image: work, exit: {after: 2s, code: 0}}]
objects:
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: work}
    spec:
      completionMode: Indexed
      completions: 4
      parallelism: 2
      template: {spec: {restartPolicy: Never, containers: [{name: main, image: work}]}}
timeline:
  - when: {cel: "jobs.exists(j, has(j.status.succeeded) && j.status.succeeded == 2)"}
    skip-events: {component: controller-manager, resource: jobs, for: 1s}
  - {at: +0s, patch: {job: work, merge: {spec: {parallelism: 1, completions: 1}}}}
  - {at: +0s, patch: {job: work, merge: {spec: {parallelism: 2}}}}
expect:
  eventually:
    - {cel: "object('Job', 'work').hasCondition('Complete')", within: 10s}
duration: 1s
