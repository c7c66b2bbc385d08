# The API stores the absent list as null. The container also has no requests.
name: kubelet-projection-without-sources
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
          volumes: [{ name: v, projected: {} }]
          containers: [{ name: web, image: app, volumeMounts: [{ name: v, mountPath: /v }] }]
