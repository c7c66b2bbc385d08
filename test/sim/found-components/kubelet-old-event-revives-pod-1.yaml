# The kubelet learns of the terminal phase from a response, and then receives an older version.
name: kubelet-old-event-revives-pod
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
          containers: [{ name: web, image: app }]
  - { at: 200ms, stale: { resource: pods, for: 10s, end: resume } }
  - { at: 300ms, patch: { resource: pods, object: 0, patch: { metadata: { labels: { a: b } } } } }
  - { at: 3s, patch: { resource: pods, object: 0, subresource: status, patch: { status: { phase: Failed } } } }
  - { at: 5s, exit: { container: 0, code: 1 } }
