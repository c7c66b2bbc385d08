# The clients would wait out a short spike. But the liveness probe waits in the same queue, so the kubelet restarts a
# busy server. The other one then gets all requests, and fails its probe too.
name: load-probe-cascade
about: Liveness probes restart servers that are only busy.
modes: [sim, real]
images: [{stand-in: '*'}]
cluster: {servers: 1, agents: 1, timing: default}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 2
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec:
          containers:
            - name: shop
              image: shop
              ports: [{containerPort: 8080}]
              readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
              livenessProbe: {httpGet: {port: 8080}, initialDelaySeconds: 8, periodSeconds: 2, failureThreshold: 2}
              resources: {limits: {cpu: 100m}}
  - apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 8080}]}
behaviours:
  - {image: shop, start: 5s, serve: {cpu: 20ms, workers: 2}}
workload:
  service:
    - name: shop
      timeout: 15s
      rate: [{per-second: 4}, {at: 25s, per-second: 15}, {at: 33s, per-second: 7}, {at: 60s, per-second: 2}]
expect:
  bounds: {availability: 95%}
duration: 80s
remedy:
  about: A liveness probe that only connects does not wait in the queue.
  objects:
    - kind: Deployment
      metadata: {name: shop}
      spec:
        template:
          spec:
            containers: [{name: shop, livenessProbe: {httpGet: null, tcpSocket: {port: 8080}}}]
