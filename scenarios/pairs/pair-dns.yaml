# A spike of queries takes all CoreDNS pods over their memory limit at once, and again after each restart. The
# application has no DNS cache, so all its requests fail.
# Source: https://kubernetes-on-aws.readthedocs.io/en/latest/postmortems/jan-2019-dns-outage.html
name: pair-dns
about: All CoreDNS pods run out of memory, and no name resolves.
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
          containers: [{name: coredns, image: coredns, resources: {limits: {memory: 100Mi}}}]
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
remedy:
  about: With a higher memory limit, CoreDNS survives a spike of queries.
  objects:
    - kind: Deployment
      metadata: {name: coredns}
      spec: {template: {spec: {containers: [{name: coredns, resources: {limits: {memory: 2000Mi}}}]}}}
