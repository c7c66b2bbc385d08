# An ExternalName Service claimed a node port that no quota counted.
name: external-name-claims-node-port
component: api-allocation
settings: {hard: {}}
timeline:
  - at: 100ms
    request:
      instance: 0
      line: POST /api/v1/namespaces/app/services
      body: {metadata: {name: a}, spec: {type: ExternalName, externalName: sim.test, ports: [{port: 80, nodePort: 30001}]}}
duration: 1s
