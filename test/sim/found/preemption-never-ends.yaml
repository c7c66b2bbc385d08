# A pod preempted the pods that its anti-affinity forbids. The scheduler bound their replacements to its nominated node,
# so it preempted them too, without end. Run with seed 1.
name: preemption-never-ends
cluster: {servers: 1, agents: 1}
objects:
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: low}
    spec:
      selector: {matchLabels: {app: low}}
      template: {metadata: {labels: {app: low}}, spec: {containers: [{name: main, image: low}]}}
behaviours:
  - {image: low, stop: 500ms}
timeline:
  - at: 4s
    apply:
      apiVersion: v1
      kind: Pod
      metadata: {name: high, labels: {app: high}}
      spec:
        priorityClassName: high
        containers: [{name: main, image: high}]
        affinity:
          podAntiAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
              - {labelSelector: {matchLabels: {app: low}}, topologyKey: kubernetes.io/hostname}
expect:
  eventually: [{within: 10s, cel: "pods.exists(p, p.metadata.name == 'high' && p.status.phase == 'Running')"}]
duration: 6s
