# The status has only the granted requests of a container that is not running. A new kubelet must not grant more.
name: kubelet-resized-while-down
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
          containers:
            - { name: web, image: web, resources: { requests: { cpu: 750m } } }
            - { name: helper, image: app, resources: { requests: { cpu: 100m } } }
  - { at: 502ms, restart: { how: kill, after: 20s } }
  - { at: 7s, edit: { pod: 0, resources: { requests: { cpu: '2' } } } }
