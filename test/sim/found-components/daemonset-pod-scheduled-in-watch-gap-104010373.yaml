# A pod that the cache shows as unscheduled is on the node, so its replacement waits until it is gone.
name: daemonset-pod-scheduled-in-watch-gap
component: daemonset
settings: {variant: 7}
timeline: [{at: 0ms, create: {resource: daemonsets, object: {spec: {selector: {matchLabels: {app: web}, matchExpressions: [{key: app, operator: In, values: [web]}]}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:0}], tolerations: [{key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 5}], nodeName: node-1, hostNetwork: true}}, revisionHistoryLimit: 1, updateStrategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}}, metadata: {name: web, namespace: default}}}}, {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}]}, metadata: {labels: {app: web}, name: web-01, namespace: default}}}}, {at: 0ms, stale: {resource: pods, for: 9233ms, end: resume}}, {at: 1ms, create: {resource: nodes, object: {spec: {providerID: a, unschedulable: true, externalID: a, podCIDRs: [10.42.1.0/24]}, metadata: {labels: {disk: ssd}, name: node-1}}}}]
duration: 60000ms
