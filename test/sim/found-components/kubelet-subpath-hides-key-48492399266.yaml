# The directory of a missing subPath stays when the Secret gets a key of that name.
name: kubelet-subpath-hides-key
component: kubelet-volumes
timeline:
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app:1, env: [{name: STOP_MILLIS, value: "3600000"}], volumeMounts: [{name: inline, mountPath: /inline}, {name: token, mountPath: /token}, {name: token, mountPath: /b, subPath: b}]}, {name: helper, image: app, volumeMounts: [{name: token, mountPath: /a, subPathExpr: a}]}], nodeName: node, restartPolicy: Always, serviceAccountName: default, volumes: [{name: inline, csi: {driver: disk.example.com}}, {name: token, projected: {sources: [{secret: {name: config}}, {serviceAccountToken: {path: token}}]}}, {name: b, configMap: {name: b, defaultMode: 420}}], securityContext: {seLinuxOptions: {user: a}, sysctls: [{name: a, value: a}]}}, metadata: {name: a}}}}
  - {at: 10645ms, patch: {resource: secrets, object: 0, patch: {data: {b: MA==}}}}
duration: 60000ms
