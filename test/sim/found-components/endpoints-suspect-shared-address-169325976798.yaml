# An address is suspect if one of two pods that report it is on a suspect node.
name: endpoints-suspect-shared-address
component: endpoints
settings:
  variant: 9
timeline:
  - {at: 0ms, create: {resource: services, object: {spec: {ports: [{name: http, port: 80, targetPort: 80}], selector: {app: web}, trafficDistribution: PreferClose, sessionAffinityConfig: {clientIP: {timeoutSeconds: 5}}}, metadata: {name: b, namespace: default}}}}
  - {at: 0ms, create: {resource: nodes, object: {spec: {podCIDRs: [10.42.1.0/24], providerID: a}, metadata: {labels: {topology.kubernetes.io/zone: b, disk: hdd}, name: node-2}, status: {allocatable: {cpu: "1"}, addresses: [{type: InternalDNS, address: a}, {type: ExternalIP, address: a}], conditions: [{type: Ready, status: "True"}, {type: drydock.dev/Suspect, status: "True"}]}}}}
  - {at: 254ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, ports: [{name: http, containerPort: 82}, {containerPort: 80, protocol: TCP}]}], nodeName: node-1, initContainers: [{name: setup, image: app, ports: [{containerPort: 8080}]}]}, metadata: {labels: {app: web}, name: q, namespace: default}, status: {phase: Running, startTime: 2026-01-01T00:00:00Z, conditions: [{type: Ready, status: "True", lastTransitionTime: 2026-01-01T00:00:00Z}], podIP: 10.42.0.30, podIPs: [{ip: 10.42.0.30}]}}}}
  - {at: 5886ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, ports: [{name: http, containerPort: 82}, {containerPort: 80, protocol: UDP}]}], nodeName: node-2, overhead: {cpu: "0"}, initContainers: [{name: setup, image: app, ports: [{containerPort: 80}]}]}, metadata: {labels: {app: web}, name: p, namespace: default}, status: {phase: Running, startTime: 2026-01-01T00:00:05Z, conditions: [{type: Ready, status: "True", lastTransitionTime: 2026-01-01T00:00:05Z}], podIP: 10.42.0.30, podIPs: [{ip: 10.42.0.30}]}}}}
duration: 10000ms
