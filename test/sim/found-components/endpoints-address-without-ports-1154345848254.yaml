# An address that is listed with and without ports is mirrored to two slices.
name: endpoints-address-without-ports
component: endpoints
settings:
  variant: 7
timeline:
  - {at: 50ms, create: {resource: services, object: {spec: {ports: [{name: http, port: 80, targetPort: 8080, appProtocol: a}], allocateLoadBalancerNodePorts: true, type: LoadBalancer, internalTrafficPolicy: Local}, metadata: {name: b, namespace: default, labels: {tier: a}, finalizers: [example.com/hold]}}}}
  - {at: 10000ms, create: {resource: endpoints, object: {metadata: {name: b, namespace: default, labels: {tier: a}}, subsets: [{addresses: [{ip: 192.0.2.1}], ports: [{name: http, port: 80}], notReadyAddresses: [{ip: 192.0.2.1, targetRef: {resourceVersion: b}}]}, {addresses: [{ip: 192.0.2.1, nodeName: node-2}, {ip: 192.0.2.3, targetRef: {resourceVersion: b}}], ports: [{name: http, port: 80}]}, {addresses: [{ip: 192.0.2.1, nodeName: node-2}], ports: [{name: http, port: 80}], notReadyAddresses: [{ip: fd00::1, targetRef: {uid: b}}]}]}}}
  - {at: 10000ms, patch: {resource: endpoints, object: default/b, patch: {subsets: [{addresses: [{ip: 192.0.2.1, nodeName: node-2}, {ip: 192.0.2.3, targetRef: {resourceVersion: b}}, {ip: 192.0.2.2}], ports: []}, {addresses: [{ip: 192.0.2.1, nodeName: node-2}], ports: [{name: http, port: 80}], notReadyAddresses: [{ip: fd00::1, targetRef: {uid: b}}, {ip: 192.0.2.1, nodeName: node-3}]}]}}}
duration: 10000ms
