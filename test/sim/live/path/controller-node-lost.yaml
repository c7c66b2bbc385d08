name: controller-node-lost
about: The node of the only ingress controller loses power.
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
  - {at: 15s, crash: {pods: {app.kubernetes.io/name: traefik}, namespace: kube-system, count: 1}}
remedy:
  about: The controller has a second pod.
  objects:
    - {kind: Deployment, metadata: {name: traefik, namespace: kube-system}, spec: {replicas: 2}}
