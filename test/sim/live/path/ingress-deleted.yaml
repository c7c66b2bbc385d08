name: ingress-deleted
about: The only Ingress is deleted.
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
  - {at: 15s, delete: {ingress: shop}}
  - {at: 23s, apply: {file: manifests/ingress.yaml}}
remedy:
  about: A second Ingress has the same rule.
  objects:
    - apiVersion: networking.k8s.io/v1
      kind: Ingress
      metadata: {name: spare}
      spec:
        rules:
          - host: shop.example
            http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: shop, port: {number: 8080}}}}]}
