# Three hosts each run a server and an agent, with the timing that ships. The host that leads the controllers loses power
# without a trace. After its return, the host of the store's leader is cut off for 15 s.
name: host-failover
about: Calls and new pods avoid a silent host within seconds, its pods get extra pods, and a partition of 15 s restarts nothing.
cluster:
  servers: 3
  agents: 3
  shared-hosts: true
  suspicion: true
  timing: default
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: 'nginx:1.27', ports: [{containerPort: 80}]}]}
  - {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: drydock-failover, namespace: kube-system}, data: {extra-pods: 'on'}}
workload:
  service: [{name: web}]
timeline:
  - {at: 10s, crash: {host: controller-leader, silently: true}, as: lost}
  - {at: 13s, apply: {file: manifests/hello.yaml}}
  - {at: 22s, restart: lost}
  - {at: 50s, cut: leader}
  - {at: 65s, heal: all}
expect:
  always:
    - leader-leases
    - name: nodes-stay-ready
      cel: "nodes.all(n, n.hasCondition('Ready'))"
      from: 10s
    - name: partition-stops-nothing
      cel: >-
        size(containers.filter(c, pods.exists(p, p.metadata.uid == c.podUid &&
        !('drydock.dev/extra-pod-for' in p.metadata.?annotations.orValue({}))))) == 6
      from: 50s
  eventually:
    - name: power-cut-avoided
      cel: size(object('Endpoints', 'web').subsets[0].addresses) == 2
      from: 10s
      within: 4s
    - pods-running: {count: 3, labels: {app: hello}}
      from: 10s
      within: 8s
    - name: lost-pod-replaced
      cel: size(object('Endpoints', 'web').subsets[0].addresses) == 3
      from: 15s
      within: 7s
    - name: partition-avoided
      cel: size(object('Endpoints', 'web').subsets[0].addresses) == 2
      from: 50s
      within: 4s
  finally:
    - name: all-undone
      cel: "['web', 'kubernetes'].all(s, size(object('Endpoints', s).subsets[0].addresses) == 3)"
duration: 65s
