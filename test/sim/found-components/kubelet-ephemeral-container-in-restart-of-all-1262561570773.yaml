# A lost ephemeral container stays terminated when all other containers must restart.
name: kubelet-ephemeral-container-in-restart-of-all
component: kubelet
timeline:
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app:1, env: [{name: STOP_MILLIS, value: "3600000"}], resources: {requests: {cpu: 750m}}, volumeMounts: [{name: scratch, mountPath: /scratch}], readinessProbe: {exec: {command: ["true", a]}, failureThreshold: 2, initialDelaySeconds: 30}, startupProbe: {exec: {command: ["true"]}, failureThreshold: 2, timeoutSeconds: 90, successThreshold: 0, periodSeconds: 90}, restartPolicyRules: [{action: RestartAllContainers, exitCodes: {operator: In, values: [137]}}], restartPolicy: Never, livenessProbe: {failureThreshold: 1, tcpSocket: {port: metrics, host: a}}}, {name: helper, image: app, readinessProbe: {failureThreshold: 1, tcpSocket: {port: http, host: a}}, startupProbe: {exec: {command: ["true"]}, failureThreshold: 1, successThreshold: 1}, lifecycle: {postStart: {httpGet: {port: 8080, path: b}}}}], nodeName: node, restartPolicy: Always, volumes: [{name: scratch, emptyDir: {sizeLimit: 10Ki}}], initContainers: [{name: init, image: app:1, env: [{name: STOP_MILLIS, value: "0"}], livenessProbe: {failureThreshold: 1, httpGet: {port: 80, path: b}}, restartPolicy: Always}, {name: proxy, image: app:1, env: [{name: STOP_MILLIS, value: "3600000"}], restartPolicy: Always, startupProbe: {failureThreshold: 2, exec: {command: [b]}}}], securityContext: {appArmorProfile: {type: Unconfined}}}, metadata: {name: a}}}}
  - {at: 30ms, debug: 0}
  - {at: 1398ms, delete: {resource: pods, object: default/a, gracePeriodSeconds: 2}}
  - {at: 3104ms, lose-sandboxes: true}
duration: 60000ms
