# A pod preempted a pod whose anti-affinity kept it out of a zone. The scheduler bound each replacement to the
# zone's other node, so the nomination alternated between the two nodes without end. Run with seed 1.
name: preemption-alternates-in-zone
cluster: {servers: 1, agents: [{count: 2, zone: a}]}
objects:
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: low}
    spec:
      selector: {matchLabels: {app: low}}
      template:
        metadata: {labels: {app: low}}
        spec:
          containers: [{name: main, image: low}]
          affinity:
            podAntiAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - {labelSelector: {matchLabels: {app: high}}, topologyKey: topology.kubernetes.io/zone}
behaviours:
  - {image: low, stop: 500ms}
timeline:
  - at: 4s
    apply:
      apiVersion: v1
      kind: Pod
      metadata: {name: high, labels: {app: high}}
      spec: {priorityClassName: high, containers: [{name: main, image: high}]}
expect:
  eventually: [{within: 10s, cel: "pods.exists(p, p.metadata.name == 'high' && p.status.phase == 'Running')"}]
duration: 6s
