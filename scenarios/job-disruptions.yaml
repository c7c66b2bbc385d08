# A Job loses a pod to a drain and another to a power loss, while its controller restarts.
name: job-disruptions
about: A Job reaches exactly its completions although its pods and its controller are interrupted.
cluster: {servers: 1, agents: 3, timing: fast-failover}
objects:
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: report}
    spec:
      completions: 4
      parallelism: 2
      template:
        metadata: {labels: {app: report}}
        spec:
          restartPolicy: Never
          containers: [{name: report, image: busybox, command: [sleep, '2']}]
timeline:
  - {when: {pods-running: {at-least: 2}}, drain: {pods: {app: report}, count: 1}}
  - {at: +0s, kill: controller-leader, as: server}
  - {at: +1s, restart: server}
  - {when: {pods-running: {at-least: 1}}, crash: {pods: {app: report}, count: 1}, as: lost}
  - {at: +2s, restart: lost}
expect:
  finally:
    - cel: 'jobs.all(j, has(j.status.completionTime) && j.status.succeeded == 4)'
  within: 2m
duration: 1s
