# An autoscaler reads its metrics although each sample finds a read in flight.
name: autoscaler-sampled-during-read
component: autoscaler
settings:
  variant: 1
timeline:
  - {at: 0ms, create: {resource: deployments, object: {spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app}]}}, replicas: 2, strategy: {rollingUpdate: {maxUnavailable: 100%}}}, metadata: {name: web, namespace: default}}}}
  - {at: 0ms, create: {resource: horizontalpodautoscalers, object: {spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, maxReplicas: 8, behavior: {scaleUp: {policies: [{type: Percent, value: 100, periodSeconds: 30}], tolerance: "1"}}, minReplicas: 1, metrics: [{type: Pods, pods: {metric: {name: b, selector: {matchExpressions: [{key: app, operator: In, values: [web]}]}}, target: {type: AverageValue, averageValue: 100m}}}]}, metadata: {name: web, namespace: default}}}}
  - {at: 0ms, stale: {resource: pods, for: 60000ms, end: compact}}
  - {at: 50ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "4", memory: "4"}}}], nodeName: node-2}, metadata: {labels: {app: web}, name: p, namespace: default}, status: {phase: Running, startTime: 2026-01-01T00:00:00Z, conditions: [{type: Ready, status: "False", lastTransitionTime: 2026-01-01T00:00:00Z}], podIP: 10.42.0.113, podIPs: [{ip: 10.42.0.113}]}}}}
  - {at: 22404ms, patch: {resource: deployments, object: default/web, patch: {spec: {replicas: 1}}}}
  - {at: 27935ms, stale: {resource: horizontalpodautoscalers, for: 55971ms, end: break}}
  - {at: 47935ms, patch: {resource: deployments, object: default/web, patch: {spec: {replicas: 2}}}}
  - {at: 59950ms, delete: {resource: pods, object: default/p, propagationPolicy: Foreground}}
duration: 60000ms
