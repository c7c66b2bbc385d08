# An I/O error must not be taken to mean that the pod has no logs.
name: kubelet-host-logs-leak
component: kubelet-images
timeline:
  - at: 0s
    create:
      resource: pods
      object:
        metadata: { name: a }
        spec: { nodeName: node, imagePullSecrets: [{ name: puller }], containers: [{ name: main, image: "app:1" }] }
  - { at: 5s, fault: { effect: fail, target: files, verb: resolve, key: /data/log/pods/default_a_uid-4, for: 10s } }
  - { at: 6s, delete: { resource: pods, object: default/a, gracePeriodSeconds: 0 } }
duration: 30s
