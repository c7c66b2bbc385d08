# A nomination ended without its pod being bound to the node. The pod that waited behind it was not retried,
# although the room was free. Run with seed 1.
name: nomination-withdrawn
cluster: {servers: 1, agents: [{count: 1, capacity: {cpu: 2}}]}
objects:
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}
  - apiVersion: v1
    kind: Pod
    metadata: {name: victim}
    spec: {containers: [{name: main, image: victim, resources: {requests: {cpu: 1}}}]}
behaviours:
  - {image: victim, stop: 25s}
timeline:
  - at: 4s
    apply:
      apiVersion: v1
      kind: Pod
      metadata: {name: high}
      spec: {priorityClassName: high, containers: [{name: main, image: db, resources: {requests: {cpu: 2}}}]}
  - at: 5s
    apply:
      apiVersion: v1
      kind: Pod
      metadata: {name: late}
      spec: {containers: [{name: main, image: late, resources: {requests: {cpu: 1}}}]}
  - {at: 6s, delete: {pod: high}}
expect:
  eventually: [{within: 10s, cel: "pods.exists(p, p.metadata.name == 'late' && p.status.phase == 'Running')"}]
duration: 8s
