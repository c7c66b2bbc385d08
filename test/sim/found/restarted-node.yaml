# Found by `npm run bench:sim`: a node was off for a moment, its pods started anew with other addresses, and their status was refused
# for ever, for the patch left them the old address, too. Seed 1.
# It no longer fails without the mend; test/kubelet/pod/status.test.ts does.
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
