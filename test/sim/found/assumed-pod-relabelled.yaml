# A false alarm of valid-placement. A pod was relabelled just before it was bound. Like kube-scheduler, the scheduler
# counted it with its old labels until its lagging cache showed the binding. Run with seed 1.
name: assumed-pod-relabelled
cluster: {servers: 1, agents: 2}
objects:
  - apiVersion: v1
    kind: Pod
    metadata: {name: first, labels: {app: web}}
    spec: {nodeName: agent-1, containers: [{name: main, image: web}]}
timeline:
  - {at: 4s, lag-informer: {component: scheduler, resource: pods, for: 4s, by: 1s}}
  - at: +0s
    apply:
      apiVersion: v1
      kind: Pod
      metadata: {name: second, labels: {app: web}}
      spec: {nodeSelector: {kubernetes.io/hostname: agent-2}, containers: [{name: main, image: web}]}
    wait: false
  - {at: +100ms, patch: {pod: second, merge: {metadata: {labels: {app: other}}}}, wait: false}
  - at: +300ms
    apply:
      apiVersion: v1
      kind: Pod
      metadata: {name: third, labels: {app: web}}
      spec:
        nodeSelector: {kubernetes.io/hostname: agent-1}
        containers: [{name: main, image: web}]
        topologySpreadConstraints:
          - maxSkew: 1
            topologyKey: kubernetes.io/hostname
            whenUnsatisfiable: DoNotSchedule
            labelSelector: {matchLabels: {app: web}}
            nodeAffinityPolicy: Ignore
expect:
  always: [valid-placement]
  eventually: [{within: 5s, cel: "pods.exists(p, p.metadata.name == 'third' && p.status.phase == 'Running')"}]
duration: 8s
