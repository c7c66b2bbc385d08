# No heartbeat shows a fault between two agents, and no server reacts without a quorum. The agents' probes notice both.
# The checker `avoidance-rules` requires each proxy to react within 5 s.
name: unreachable-nodes
about: Each proxy avoids the nodes that it cannot reach, also after two of three hosts are lost.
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
workload:
  service: [{name: web}]
timeline:
  - {at: 12s, cut: {from: agent-2, to: agent-3}}
  - {at: 20s, heal: all}
  - {at: 30s, crash: {host: agent-2, silently: true}, as: second}
  - {at: 30s, crash: {host: agent-3, silently: true}, as: third}
  - {at: 38s, restart: second}
  - {at: 38s, restart: third}
expect:
  always:
    - name: nodes-stay-ready
      cel: "nodes.all(n, n.hasCondition('Ready'))"
      from: 10s
duration: 40s
