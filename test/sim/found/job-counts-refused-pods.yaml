# A Job reported pods as active although a quota had refused their creation. Run with seed 1.
name: job-counts-refused-pods
cluster: {servers: 1, agents: 1}
objects:
  - {apiVersion: v1, kind: ResourceQuota, metadata: {name: limits}, spec: {hard: {pods: "1"}}}
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: work}
    spec:
      parallelism: 3
      template: {spec: {restartPolicy: Never, containers: [{name: main, image: work}]}}
behaviours: [{image: work, exit: {after: 1m, code: 0}}]
expect:
  finally:
    - {cel: "size(pods) == 1 && object('Job', 'work').status.active == 1", stays: 2s}
duration: 5s
