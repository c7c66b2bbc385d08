# A relayed load balancer leaves its port on the nodes to another one, which the rule must accept.
name: relayed-load-balancer-holds-no-port
component: service-lb
settings: { variant: 1 }
timeline:
  - { at: 0s, create: { resource: nodes, object: { metadata: { name: node-1 }, status: { addresses: [{ type: ExternalIP, address: 127.0.0.1 }], conditions: [{ type: Ready, status: 'True' }] } } } }
  - { at: 0s, create: { resource: services, object: { metadata: { name: a, namespace: default }, spec: { type: LoadBalancer, ports: [{ port: 80, nodePort: 30001 }] } } } }
  - { at: 1s, create: { resource: services, object: { metadata: { name: b, namespace: default }, spec: { type: LoadBalancer, ports: [{ port: 80, nodePort: 30002 }] } } } }
  - { at: 2s, delete: { resource: services, object: default/a } }
  - { at: 3s, create: { resource: services, object: { metadata: { name: c, namespace: default }, spec: { type: LoadBalancer, ports: [{ port: 80 }] } } } }
duration: 5s
