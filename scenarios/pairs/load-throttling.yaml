# The server's limit allows five requests per second. At eight, the kernel throttles it although its node is idle, and
# requests wait in its queue for longer than their clients do.
name: load-throttling
about: A CPU limit throttles a server on an idle node.
modes: [sim, real]
images: [{stand-in: '*'}]
cluster: {servers: 1, agents: 1, timing: default}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 1
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec:
          containers:
            - name: shop
              image: shop
              ports: [{containerPort: 8080}]
              readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
              resources: {requests: {cpu: 100m}, limits: {cpu: 100m}}
  - apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 8080}]}
behaviours:
  - {image: shop, serve: {cpu: 20ms, workers: 2, queue: 20}}
workload:
  service:
    - name: shop
      rate: [{per-second: 2}, {at: 20s, per-second: 8}, {at: 45s, per-second: 2}]
expect:
  bounds: {availability: 95%, latency: {p90: 500ms}}
duration: 60s
remedy:
  about: With a higher limit, the server uses the node's spare CPU.
  objects:
    - kind: Deployment
      metadata: {name: shop}
      spec: {template: {spec: {containers: [{name: shop, resources: {limits: {cpu: 400m}}}]}}}
