name: load-balancer-lost
about: A Service loses its load balancer.
modes: [sim, real]
images: [{stand-in: '*'}]
cluster: {servers: 1, agents: 2, timing: fast}
objects:
  - file: manifests/shop.yaml
workload: {service: [{name: shop, via: load-balancer}]}
expect: {bounds: {longest-outage: 3s}}
duration: 30s
timeline:
  - {at: 15s, patch: {service: shop, merge: {spec: {type: ClusterIP}}}}
  - {at: 23s, patch: {service: shop, merge: {spec: {type: LoadBalancer}}}}
remedy:
  about: The clients use an Ingress, which needs only the Service's endpoints.
  objects:
    - file: ../../../../manifests/traefik.yaml
    - file: manifests/ingress.yaml
  workload: {service: [{name: shop, via: ingress}]}
