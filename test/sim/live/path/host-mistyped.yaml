name: host-mistyped
about: The host of an Ingress is mistyped.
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
  - {at: 15s, patch: {ingress: shop, json: [{op: replace, path: /spec/rules/0/host, value: shop.exmaple}]}}
  - {at: 23s, patch: {ingress: shop, json: [{op: replace, path: /spec/rules/0/host, value: shop.example}]}}
remedy:
  about: The new host is a wildcard that includes the old one.
  timeline:
    - {$match: 1, patch: {json: [{op: replace, path: /spec/rules/0/host, value: '*.example'}]}}
