# The clock of the controllers' host is two days ahead for 20 s, in which a CronJob is due.
name: wrong-clock
about: A server whose clock is outvoted gives up the controllers and the scheduler, and a CronJob keeps its schedule.
cluster: {servers: 3, agents: 1, suspicion: true}
objects:
  - apiVersion: batch/v1
    kind: CronJob
    metadata: {name: tick}
    spec:
      schedule: '* * * * *'
      jobTemplate:
        spec:
          template:
            metadata: {labels: {app: tick}}
            spec: {restartPolicy: Never, containers: [{name: tick, image: 'tick:1'}]}
behaviours:
  - {labels: {app: tick}, exit: {after: 1s, code: 0}}
timeline:
  - {at: 50s, clock: {host: controller-leader, jump: 48h}, as: wrong}
  - {at: 70s, clear-faults: wrong}
expect:
  finally:
    - name: both-runs-on-time
      cel: "size(objects('Job')) == 2 && objects('Job').all(j, j.status.succeeded == 1 && j.status.startTime < '2026-01-02')"
duration: 130s
