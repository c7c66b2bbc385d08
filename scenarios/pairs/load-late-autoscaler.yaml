# The load rises at once to more than one pod can serve. The autoscaler needs new metrics and its next turn, and the new
# pods need ten seconds to start.
name: load-late-autoscaler
about: An autoscaler adds pods too late for a sudden rise in load.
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
              resources: {requests: {cpu: 150m}, limits: {cpu: 150m}}
  - apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 8080}]}
  - apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    metadata: {name: shop}
    spec:
      scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}
      minReplicas: 1
      maxReplicas: 4
      metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 40}}}]
behaviours:
  - {image: shop, start: 10s, serve: {cpu: 20ms, workers: 2, queue: 20}}
workload:
  service:
    - name: shop
      rate: [{per-second: 1}, {at: 35s, per-second: 12}]
expect:
  bounds: {availability: 95%}
duration: 100s
remedy:
  about: With enough pods for the peak, the load does not wait for the autoscaler.
  objects:
    - {kind: Deployment, metadata: {name: shop}, spec: {replicas: 3}}
    - {kind: HorizontalPodAutoscaler, metadata: {name: shop}, spec: {minReplicas: 3}}
