# A resize that the runtime has rejected is retried before the periodic sync.
name: kubelet-failed-resize
component: kubelet
duration: 30s
timeline:
  - at: 0s
    create:
      resource: pods
      object:
        metadata: { name: a }
        spec:
          nodeName: node
          containers: [{ name: web, image: app, resources: { requests: { cpu: 100m } } }]
  - { at: 4s, fault: { effect: fail, target: runtime, verb: updateContainerResources, for: 5s } }
  - { at: 5s, edit: { pod: 0, resources: { requests: { cpu: 200m } } } }
