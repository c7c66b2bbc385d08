# The kubelet receives another client's terminal phase in a version that lacks the start time of its first patch.
name: kubelet-foreign-phase-before-start-time
component: kubelet
timeline:
  - {at: 0s, fault: {effect: slow-request, target: pods, verb: patch, times: 1, for: 1s, delay: 5s}}
  - {at: 0s, create: {resource: pods, object: {metadata: {name: a}, spec: {nodeName: node, containers: [{name: main, image: app:1}]}}}}
  - {at: 2s, patch: {resource: pods, object: 0, patch: {status: {phase: Failed}}, subresource: status}}
duration: 30s
