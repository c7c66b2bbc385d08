# A node divides its CPU by the pods' requests. The server requests far less than it uses, which has no effect until
# a batch job beside it wants all of the CPU.
name: load-noisy-neighbour
about: A batch job takes the CPU of a server whose request is too small.
modes: [sim, real]
images: [{stand-in: '*'}]
cluster: {servers: 1, agents: [{capacity: {cpu: 400m}}], timing: default}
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
              resources: {requests: {cpu: 20m}}
  - apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 8080}]}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: batch}
    spec:
      replicas: 1
      selector: {matchLabels: {app: batch}}
      template:
        metadata: {labels: {app: batch}}
        spec:
          containers:
            - name: batch
              image: batch
              resources: {requests: {cpu: 150m}}
behaviours:
  - {image: shop, serve: {cpu: 20ms, workers: 2, queue: 20}}
  - {image: batch, cpu: [{use: 1m}, {at: 20s, use: 1}, {at: 45s, use: 1m}]}
workload:
  service: [{name: shop, rate: 6}]
expect:
  bounds: {availability: 95%}
duration: 60s
remedy:
  about: With a request that covers its use, the server keeps its share.
  objects:
    - kind: Deployment
      metadata: {name: shop}
      spec: {template: {spec: {containers: [{name: shop, resources: {requests: {cpu: 240m}}}]}}}
