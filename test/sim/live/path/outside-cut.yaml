name: outside-cut
about: The nodes are cut off from the clients.
modes: [sim, real]
images: [{stand-in: '*'}]
cluster: {servers: 1, agents: 2, timing: fast}
objects:
  - file: manifests/shop.yaml
workload: {service: [{name: shop, via: load-balancer}]}
expect: {bounds: {longest-outage: 3s}}
duration: 30s
timeline:
  - {at: 15s, cut: [outside, agents]}
  - {at: 23s, heal: all}
remedy:
  about: One node stays reachable.
  timeline:
    - {$match: cut, cut: [outside, agent-1]}
