# A spike of five seconds fills the database's queue, so that every call times out and is sent three more times. The
# database works only for callers that have left, and the retries keep its queue full until the traffic falls.
name: load-retry-storm
about: Retries keep a database overloaded long after a short spike.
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
  - apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 8080}]}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: db}
    spec:
      replicas: 1
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec:
          containers:
            - name: db
              image: db
              ports: [{containerPort: 8080}]
              readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
              resources: {limits: {cpu: 200m}}
  - apiVersion: v1
    kind: Service
    metadata: {name: db}
    spec: {selector: {app: db}, ports: [{port: 8080}]}
behaviours:
  - image: shop
    serve: {wait: 5ms}
    depends-on: [{service: db, for: requests, timeout: 1s, retries: 3, backoff: 100ms..300ms}]
  - {image: db, serve: {cpu: 20ms, workers: 2, queue: 40}}
workload:
  service:
    - name: shop
      timeout: 10s
      rate: [{per-second: 6}, {at: 20s, per-second: 20}, {at: 25s, per-second: 6}, {at: 55s, per-second: 1}]
expect:
  bounds: {availability: 75%}
duration: 75s
remedy:
  about: A short queue rejects the calls that would time out, so that the database does only useful work.
  behaviours:
    - {image: db, serve: {queue: 4}}
