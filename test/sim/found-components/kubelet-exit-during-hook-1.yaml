# A hook that outlives its container must not hide the exit code.
name: kubelet-exit-during-hook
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
          containers: [{ name: web, image: app, lifecycle: { postStart: { sleep: { seconds: 20 } } } }]
  - { at: 5s, delete: { resource: pods, object: 0 } }
