# On 29 September 2025, PostHog's feature flag service got a database timeout of 300 ms instead of 1 s, while the
# database was busy. Its retries had no backoff, and turned the delay into an overload. Its pods also crashed at their
# start, which is not part of this scenario.
# Source: https://github.com/PostHog/post-mortems/blob/4712e41007b66f9df5230d3fc1fa8588c253d623/2025-09-29-flags-is-down.md
name: pair-short-timeout
about: A short timeout and immediate retries keep a database overloaded after a brief peak.
cluster: {servers: 1, control-plane: lean, timing: default, agents: 1}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: flags}
    spec:
      replicas: 2
      selector: {matchLabels: {app: flags}}
      template:
        metadata: {labels: {app: flags}}
        spec:
          containers: [{name: flags, image: flags}]
  - {apiVersion: v1, kind: Service, metadata: {name: flags}, spec: {selector: {app: flags}, ports: [{port: 80}]}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: db}
    spec:
      replicas: 1
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec:
          containers: [{name: db, image: db}]
  - {apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 80}]}}
behaviours:
  - {image: db, serve: {cpu: 10ms, workers: 1, queue: 200}}
  - image: flags
    serve: {cpu: 1ms}
    depends-on: [{service: db, for: requests, timeout: 300ms, retries: 3}]
workload:
  service:
    - {name: flags, rate: 40, timeout: 3s}
    # These requests stand for the ingestion that shares the database.
    - name: db
      timeout: 3s
      rate: [{per-second: 10}, {at: 15s, per-second: 120}, {at: 16s, per-second: 10}]
expect:
  bounds: {availability: 99%}
duration: 30s
remedy:
  about: With the timeout of 1 s and a backoff, the calls outlast the peak.
  behaviours:
    - image: flags
      depends-on: [{service: db, for: requests, timeout: 1s, retries: 3, backoff: 200ms..400ms}]
