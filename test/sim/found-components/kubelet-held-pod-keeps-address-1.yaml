# A deleted pod releases its address, although a finalizer keeps the object.
name: kubelet-held-pod-keeps-address
component: kubelet
duration: 30s
timeline:
  - at: 0s
    create:
      resource: pods
      object:
        metadata: { name: a, finalizers: [example.com/hold] }
        spec:
          nodeName: node
          containers: [{ name: web, image: app }]
  - { at: 5s, delete: { resource: pods, object: 0 } }
