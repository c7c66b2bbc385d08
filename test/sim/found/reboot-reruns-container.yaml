# After a reboot, the kubelet reported finished containers as waiting, and ran them again. The API server rejected
# that status forever, so a deleted pod stayed terminating. Run with seed 1.
name: reboot-reruns-container
cluster: {servers: 1, agents: 1, timing: fast-failover}
objects:
  - apiVersion: v1
    kind: Pod
    metadata: {name: partly-done}
    spec:
      restartPolicy: OnFailure
      containers: [{name: done, image: done}, {name: main, image: server}]
  - apiVersion: v1
    kind: Pod
    metadata: {name: deleted}
    spec:
      restartPolicy: OnFailure
      initContainers: [{name: init, image: init}, {name: second, image: init}]
      containers: [{name: main, image: server}]
behaviours:
  - {image: server, exit: never}
  - {container: init, exit: {after: 2s, code: 0}}
timeline:
  - {at: 8s, crash: agent-1}
  - {at: +1s, restart: agent-1}
  - {at: +1s, delete: {pod: deleted}}
expect:
  always:
    - cluster-converges
    # The pod is deleted while its init containers run again. It is still Ready only if that status was rejected.
    - cel: >-
        pods.all(p, !has(p.metadata.deletionTimestamp) ||
        p.status.conditions.exists(c, c.type == 'Ready' && c.status == 'False'))
  finally:
    - cel: size(pods) == 1 && pods[0].status.containerStatuses.map(c, c.restartCount) == [0, 1]
duration: 15s
