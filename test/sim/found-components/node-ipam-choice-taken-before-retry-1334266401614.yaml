# A retry does not use a pod CIDR with which another node has appeared since.
name: node-ipam-choice-taken-before-retry
component: node-ipam
instances: 2
settings:
  variant: 7
timeline:
  - {at: 45ms, stale: {resource: nodes, for: 77392ms, end: resume}}
  - {at: 50ms, create: {resource: nodes, object: {spec: {podCIDR: 10.42.1.128/25}, metadata: {annotations: {drydock.dev/previous-pod-cidr: 10.41.0.0/24}, name: a, finalizers: [example.com/hold]}}}}
  - {at: 50ms, create: {resource: nodes, object: {spec: {}, metadata: {annotations: {drydock.dev/previous-pod-cidr: 10.42.0.0/23}, name: b}}}}
  - {at: 50ms, create: {resource: nodes, object: {spec: {podCIDR: 10.42.0.0/24}, metadata: {annotations: {drydock.dev/previous-pod-cidr: 10.42.1.128/25}, name: c, finalizers: [example.com/hold]}}}}
  - {at: 59950ms, delete: {resource: nodes, object: b, propagationPolicy: Orphan}}
duration: 60000ms
