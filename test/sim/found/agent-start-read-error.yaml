# An agent that could not read a pod's state at its start ended with an uncaught exception. It must exit with a
# message, and keep the container for its next start. Run with seed 1.
name: agent-start-read-error
cluster: {servers: 1, agents: 1, timing: fast-failover}
objects: [{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: main, image: web}]}}]
timeline:
  - {at: 5s, kill: agent-1}
  - {at: +100ms, disk: {host: agent-1, read-error: 100%}}
  - {at: +100ms, restart: agent-1}
  - {at: +1s, clear-faults: all}
  - {at: +100ms, restart: agent-1}
expect:
  always: [cluster-converges]
  finally: [{cel: "pods[0].status.containerStatuses[0].restartCount == 0"}]
duration: 8s
