# In November 2023, a Prometheus of the UK's Ministry of Justice kept failing its readiness probe. The team suspected
# expensive queries, and doubled the probe's timeout. The report also has restarts, which a readiness probe cannot cause.
# Source: https://github.com/ministryofjustice/cloud-platform/blob/main/runbooks/source/incidents/2023-11-01-prometheus-restarted.html.md.erb
name: pair-busy-probe
about: A readiness probe waits behind queries until it times out, and the only server leaves its Service.
cluster: {servers: 1, control-plane: lean, timing: default, agents: 1}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: prometheus}
    spec:
      replicas: 1
      selector: {matchLabels: {app: prometheus}}
      template:
        metadata: {labels: {app: prometheus}}
        spec:
          containers:
            - name: prometheus
              image: prometheus
              readinessProbe: {httpGet: {port: 80}, periodSeconds: 2, timeoutSeconds: 3}
  - {apiVersion: v1, kind: Service, metadata: {name: prometheus}, spec: {selector: {app: prometheus}, ports: [{port: 80}]}}
behaviours:
  - {image: prometheus, serve: {cpu: 10ms, workers: 1}}
workload:
  service:
    # The burst leaves about 4.5 s of work in the queue, which then stays as long for 15 s.
    - name: prometheus
      timeout: 10s
      rate: [{per-second: 10}, {at: 15s, per-second: 550}, {at: 16s, per-second: 100}, {at: 31s, per-second: 10}]
expect:
  bounds: {availability: 99%}
duration: 40s
remedy:
  about: With a timeout of 6 s, the probe outlasts the queue, and all queries get a response.
  objects:
    - kind: Deployment
      metadata: {name: prometheus}
      spec: {template: {spec: {containers: [{name: prometheus, readinessProbe: {timeoutSeconds: 6}}]}}}
