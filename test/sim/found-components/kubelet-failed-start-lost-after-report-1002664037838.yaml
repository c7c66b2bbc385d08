# A container whose failed start was reported does not run again when the runtime has lost that record.
name: kubelet-1002664037838
component: kubelet
timeline:
  - {at: 500ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app:1, env: [{name: STOP_MILLIS, value: "8000"}], resources: {requests: {cpu: 250m}}, startupProbe: {exec: {command: ["true"]}, failureThreshold: 1}, restartPolicy: Never, restartPolicyRules: [{action: RestartAllContainers, exitCodes: {operator: In, values: [1, 2]}}]}, {name: helper, image: app, livenessProbe: {httpGet: {port: 80}, failureThreshold: 1, periodSeconds: 0}}], nodeName: node, restartPolicy: OnFailure, volumes: [{name: scratch, emptyDir: {sizeLimit: 10Ki}}], initContainers: [{name: init, image: app:1, env: [{name: STOP_MILLIS, value: "3000"}], securityContext: {runAsUser: 2}}]}, metadata: {name: a}}}}
  - {at: 1381ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app:1, env: [{name: STOP_MILLIS, value: "8000"}], resources: {requests: {cpu: 750m}}, volumeMounts: [{name: scratch, mountPath: /scratch}], restartPolicy: Never, restartPolicyRules: [{action: RestartAllContainers, exitCodes: {operator: In, values: [1, 2]}}], startupProbe: {exec: {command: ["true"]}, failureThreshold: 2, initialDelaySeconds: 5}, lifecycle: {postStart: {sleep: {seconds: 5}}}}, {name: helper, image: app, restartPolicyRules: [{action: Restart, exitCodes: {operator: In, values: [1]}}], restartPolicy: Never, livenessProbe: {httpGet: {port: 80}, failureThreshold: 1, timeoutSeconds: 0}, lifecycle: {preStop: {sleep: {seconds: 2}}}}], nodeName: node, restartPolicy: Never, volumes: [{name: scratch, emptyDir: {sizeLimit: 10Ki}}], setHostnameAsFQDN: true, initContainers: [{name: proxy, image: app:1, env: [{name: STOP_MILLIS, value: "8000"}], restartPolicy: Always, readinessProbe: {failureThreshold: 1, httpGet: {port: 80, host: a}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: web}}, namespaces: [other]}]}}}, metadata: {name: b, namespace: default}}}}
  - {at: 2000ms, restart: {instance: 0, how: stop, after: 183ms}}
  - {at: 2024ms, exit: {container: 1, code: 2}}
  - {at: 2050ms, fault: {target: runtime, times: 2, effect: fail, for: 3440ms, chance: 1}}
  - {at: 4000ms, restart: {instance: 0, how: stop, after: 233ms}}
  - {at: 4731ms, exit: {container: 2, code: 0}}
  - {at: 4731ms, disk: {fault: sync, for: 4635ms}}
  - {at: 8000ms, restart: {instance: 0, how: stop, after: 150ms}}
duration: 10000ms
