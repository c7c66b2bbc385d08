# A sidecar that is in its backoff when the pod ends keeps its exit code.
name: kubelet-sidecar-in-backoff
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
          restartPolicy: Never
          initContainers: [{ name: proxy, image: app, restartPolicy: Always }]
          containers: [{ name: web, image: app }]
  - { at: 3s, exit: { container: 0, code: 1 } }
  - { at: 5s, exit: { container: 0, code: 0 } }
