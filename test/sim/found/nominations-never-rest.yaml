# The scheduler looped without a pause while victims terminated. Two pods took the nominations of two pods of lower
# priority in turn, and each release woke the others. Run with seed 1.
name: nominations-never-rest
cluster: {servers: 1, agents: 2}
behaviours: [{image: victim, stop: 4s}]
objects:
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: low}, value: 10}
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 100}
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: victim}
    spec:
      replicas: 2
      selector: {matchLabels: {app: victim}}
      template:
        metadata: {labels: {app: victim}}
        spec: {containers: [{name: main, image: victim, ports: [{containerPort: 80, hostPort: 80}, {containerPort: 81, hostPort: 81}]}]}
timeline:
  - at: 4s
    apply:
      apiVersion: apps/v1
      kind: ReplicaSet
      metadata: {name: low}
      spec:
        replicas: 2
        selector: {matchLabels: {app: low}}
        template:
          metadata: {labels: {app: low}}
          spec: {priorityClassName: low, containers: [{name: main, image: low, ports: [{containerPort: 80, hostPort: 80}]}]}
    wait: false
  - at: +1s
    apply:
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: high}
      spec:
        selector: {matchLabels: {app: high}}
        template:
          metadata: {labels: {app: high}}
          spec: {priorityClassName: high, containers: [{name: main, image: high, ports: [{containerPort: 81, hostPort: 81}]}]}
    wait: false
expect:
  eventually: [{within: 10s, cel: "size(pods.filter(p, p.metadata.labels.app != 'victim' && p.status.phase == 'Running')) == 4"}]
duration: 10s
