# A kubelet completes a shutdown whose report by its predecessor arrives late.
name: kubelet-late-report-of-shutdown
component: kubelet
timeline:
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app:1, env: [{name: STOP_MILLIS, value: "3000"}], resources: {requests: {cpu: 750m}}, volumeMounts: [{name: scratch, mountPath: /scratch}], startupProbe: {exec: {command: ["true"]}, failureThreshold: 1}, restartPolicy: Never, restartPolicyRules: [{action: RestartAllContainers, exitCodes: {operator: In, values: [1, 2]}}]}], nodeName: node, restartPolicy: OnFailure, volumes: [{name: scratch, emptyDir: {sizeLimit: 10Ki}}], initContainers: [{name: proxy, image: app, env: [{name: STOP_MILLIS, value: "3600000"}], restartPolicy: Always, lifecycle: {postStart: {sleep: {seconds: 1}}}}], dnsConfig: {searches: [b]}}, metadata: {name: b, namespace: default}}}}
  - {at: 497ms, fault: {effect: slow-request, for: 12415ms, target: pods, verb: write, times: 1, delay: 3119ms}}
  - {at: 500ms, crash-after-events: 8}
  - {at: 518ms, shutdown: true}
  - {at: 518ms, restart: {how: stop, after: 1s}}
duration: 120000ms
