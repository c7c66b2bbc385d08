# Requests to three pods that have a model of their CPU time, during a rollout.
cat >load.yaml <<END
name: load
cluster: {servers: 1, agents: [{zone: a}, {zone: b}, {zone: c}], timing: default}
objects: [{file: application.yaml}]
behaviours: [{labels: {app: web-1}, serve: {cpu: 1ms, workers: 8}}]
workload: {service: [{name: web-1, rate: $((100 * SCALE))}]}
timeline: [{at: 10s, scale: {deployment: web-1, replicas: 6}}]
expect: {bounds: {longest-outage: 10s}}
duration: 2m
END
generate application 1 >application.yaml
timed sim-load drydock sim load.yaml
