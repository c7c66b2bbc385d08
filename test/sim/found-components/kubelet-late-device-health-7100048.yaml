name: kubelet-devices-7100048
component: kubelet-devices
timeline: [{at: 4561ms, create: {resource: pods, object: {metadata: {name: a}, spec: {nodeName: node, restartPolicy: Always, terminationGracePeriodSeconds: 10, initContainers: [{name: init, image: app:1, env: [{name: RUN_MILLIS, value: "1000"}, {name: COUNT, value: "2"}], resources: {limits: {example.com/gpu: "2"}}}], containers: [{name: main, image: app:1, env: [{name: STOP_MILLIS, value: "0"}, {name: COUNT, value: "1"}], resources: {limits: {example.com/gpu: "1"}}}]}}}}, {at: 393554ms, fault: {effect: late, for: 12572ms, target: pods, verb: write, chance: 0.5, times: 6, sticky: true, delay: 28774ms}}, {at: 393557ms, unhealthy: {id: a, for: 224231ms}}]
duration: 420000ms
