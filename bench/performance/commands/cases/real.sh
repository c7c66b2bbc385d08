# Real images under a fault, and the measurement of their behaviours.
mkdir root && cp /bin/busybox root && echo hello >root/index.html
drydock image build root --tag web:1 --output web.tar >/dev/null
cat >web.yaml <<END
name: web
modes: [sim, real]
images: [web.tar]
cluster: {servers: 1, agents: 3}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: $((2 * SCALE))
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          terminationGracePeriodSeconds: 1
          containers: [{name: web, image: 'web:1', command: [/busybox, httpd, -f, -p, '8080']}]
  - {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 8080}]}}
workload: {service: [{name: web}]}
timeline: [{at: 1s, scale: {deployment: web, replicas: $((2 * SCALE + 1))}}]
expect: {finally: [{settled: true}]}
duration: 3s
END
timed sim-real drydock sim web.yaml --real
timed sim-measure drydock sim measure web.yaml --repeats 1
