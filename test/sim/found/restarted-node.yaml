# Found by the simulator benchmark with seed 1. After a brief node outage, its pods restarted with new
# addresses. Their status updates were rejected forever, because the patch also kept the old address. This
# file no longer fails without the fix, but test/kubelet/pod/status.test.ts does.
name: restarted-node
cluster: { servers: 1, agents: 1 }
objects:
  - apiVersion: v1
    kind: ReplicationController
    metadata: { name: web }
    spec:
      replicas: 20
      selector: { app: web }
      template:
        metadata: { labels: { app: web } }
        spec: { containers: [{ name: main, image: host, command: [pause] }] }
timeline:
  - { when: { pods-running: { count: 20 } }, crash: agent-1 }
  - { at: +1s, restart: agent-1 }
expect:
  always: [no-double-bind, no-hot-loop]
  finally: [{ pods-running: { count: 20 } }, { processes-running: { count: 20 } }]
  within: 20s
duration: 10s
