# The remedy for outage-dns: a memory limit with room for the spike.
name: outage-dns-remedy
about: With a higher memory limit, CoreDNS survives a spike of queries.
cluster: {servers: 1, agents: [{zone: a}, {zone: b}], timing: default}
objects:
  - file: ../manifests/web.yaml
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: coredns, namespace: kube-system}
    spec:
      replicas: 2
      selector: {matchLabels: {k8s-app: kube-dns}}
      template:
        metadata: {labels: {k8s-app: kube-dns}}
        spec:
          containers: [{name: coredns, image: coredns, resources: {limits: {memory: 2000Mi}}}]
  - apiVersion: v1
    kind: Service
    metadata: {name: kube-dns, namespace: kube-system}
    spec: {selector: {k8s-app: kube-dns}, ports: [{port: 53, protocol: UDP}]}
behaviours:
  - {image: coredns, memory: [{use: 50Mi}, {at: 15s, use: 500Mi}]}
  - {labels: {app: web}, depends-on: [{dns: true}]}
workload: {service: [{name: web}]}
expect:
  bounds: {longest-outage: 5s}
duration: 30s
