# A node that exists for a moment restarts the quarantine of its pods.
name: pod-eviction-1002664003640
component: pod-eviction
settings: {variant: 1}
timeline: [{at: 1ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 30}, {key: dedicated, value: a}], nodeName: node-1}, metadata: {name: p, namespace: default}}}}, {at: 57549ms, create: {resource: nodes, object: {spec: {taints: [{key: node.kubernetes.io/unreachable, effect: NoExecute}]}, status: {conditions: [{type: Ready, status: Unknown}]}, metadata: {name: node-2}}}}, {at: 60000ms, create: {resource: nodes, object: {spec: {taints: [{key: node.kubernetes.io/unreachable, effect: NoExecute, value: b}, {key: dedicated, effect: NoSchedule, timeAdded: "2020-01-01T00:00:00Z"}, {key: node.kubernetes.io/out-of-service, effect: NoExecute}]}, status: {conditions: [{type: Ready, status: Unknown}]}, metadata: {name: node-1}}}}, {at: 60000ms, delete: {resource: nodes, object: node-1, propagationPolicy: Background}}]
duration: 60000ms
