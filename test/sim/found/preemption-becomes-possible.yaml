# A pod of high priority was rejected for a node's taint. When the taint was removed the pod still did not fit, so the
# scheduler did not retry it for five minutes, although it could now preempt. Run with seed 1.
name: preemption-becomes-possible
cluster: {servers: 1, agents: [{count: 1, capacity: {cpu: 1}}]}
objects:
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}
  - apiVersion: v1
    kind: Pod
    metadata: {name: low}
    spec: {terminationGracePeriodSeconds: 1, containers: [{name: main, image: low, resources: {requests: {cpu: 800m}}}]}
timeline:
  - {at: 4s, patch: {node: agent-1, merge: {spec: {taints: [{key: dedicated, effect: NoSchedule}]}}}}
  - at: +100ms
    apply:
      apiVersion: v1
      kind: Pod
      metadata: {name: high}
      spec: {priorityClassName: high, containers: [{name: main, image: high, resources: {requests: {cpu: 800m}}}]}
  - {at: +1s, patch: {node: agent-1, merge: {spec: {taints: []}}}}
expect: {always: [cluster-converges]}
duration: 6s
