# A retried status may replace a terminal phase that another client has set unseen.
name: kubelet-retry-after-foreign-phase
component: kubelet
timeline:
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app:1, env: [{name: STOP_MILLIS, value: "0"}], resources: {requests: {cpu: 750m}}, volumeMounts: [{name: scratch, mountPath: /scratch}], readinessProbe: {exec: {command: [a]}, failureThreshold: 1, periodSeconds: 0}, lifecycle: {stopSignal: SIGRTMAX-9}}], nodeName: node, restartPolicy: Never, volumes: [{name: scratch, emptyDir: {sizeLimit: 10Ki}}], readinessGates: [{conditionType: example.com/Checked}], affinity: {podAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 5, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}, mismatchLabelKeys: [tier]}}]}}, hostname: b, activeDeadlineSeconds: 30}, metadata: {name: a}}}}
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app:1, env: [{name: STOP_MILLIS, value: "8000"}], resources: {requests: {cpu: 750m}}, volumeMounts: [{name: scratch, mountPath: /scratch}], restartPolicyRules: [{action: Restart, exitCodes: {operator: In, values: [1]}}], restartPolicy: Never, terminationMessagePolicy: FallbackToLogsOnError}], nodeName: node, restartPolicy: Never, volumes: [{name: scratch, emptyDir: {sizeLimit: 10Ki}}], initContainers: [{name: init, image: app:1, env: [{name: STOP_MILLIS, value: "3600000"}], lifecycle: {preStop: {httpGet: {port: http, scheme: HTTPS}}}, restartPolicy: Always}]}, metadata: {name: c, namespace: default}}}}
  - {at: 3284ms, stale: {resource: pods, for: 297ms, end: compact}}
  - {at: 3284ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app:1, env: [{name: STOP_MILLIS, value: "0"}], startupProbe: {httpGet: {port: 80}, failureThreshold: 2}}, {name: helper, image: app, terminationMessagePolicy: File}], nodeName: node, restartPolicy: OnFailure, volumes: [{name: scratch, emptyDir: {sizeLimit: 10Ki}}]}, metadata: {name: b, namespace: default}}}}
  - {at: 3481ms, delete: {resource: pods, object: default/b, propagationPolicy: Background}}
  - {at: 3605ms, exit: {container: 2, code: 0}}
  - {at: 3605ms, crash-after-events: 121}
  - {at: 10004ms, fault: {target: pods, verb: patch, effect: lose-response, for: 2724ms, delay: 2724ms}}
  - {at: 10004ms, delete: {resource: pods, object: default/a, gracePeriodSeconds: 0}}
  - {at: 10004ms, delete: {resource: pods, object: default/c, gracePeriodSeconds: 2}}
  - {at: 12045ms, stale: {resource: pods, for: 20s}}
  - {at: 12386ms, fault: {effect: late, for: 153516ms, target: runtime, chance: 0.5, times: 1, sticky: true, delay: 72ms}}
  - {at: 12390ms, patch: {resource: pods, object: 3, patch: {status: {phase: Failed}}, subresource: status}}
duration: 30000ms
