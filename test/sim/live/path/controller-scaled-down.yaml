name: controller-scaled-down
about: The ingress controller is scaled to 0.
modes: [sim, real]
images: [{stand-in: '*'}]
cluster: {servers: 1, agents: 2, timing: fast}
objects:
  - file: ../../../../manifests/traefik.yaml
  - file: manifests/ingress.yaml
  - file: manifests/shop.yaml
workload: {service: [{name: shop, via: ingress}]}
expect: {bounds: {longest-outage: 3s}}
duration: 30s
timeline:
  - {at: 15s, scale: {deployment: traefik, namespace: kube-system, replicas: 0}}
  - {at: 23s, scale: {deployment: traefik, namespace: kube-system, replicas: 2}}
remedy:
  about: One of two pods remains.
  objects:
    - {kind: Deployment, metadata: {name: traefik, namespace: kube-system}, spec: {replicas: 2}}
  timeline:
    - {$match: 1, scale: {replicas: 1}}
