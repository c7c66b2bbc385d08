# A volume has the files of a ConfigMap's binaryData.
name: kubelet-config-binary-data
component: kubelet-volumes
timeline:
  - {at: 26140ms, patch: {resource: configmaps, object: default/config, patch: {data: null}}}
  - {at: 26669ms, patch: {resource: configmaps, object: default/config, patch: {binaryData: {a: Yg==}}}}
  - {at: 33883ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app:1, env: [{name: STOP_MILLIS, value: "0"}], volumeMounts: [{name: config, mountPath: /config}]}], nodeName: node, restartPolicy: OnFailure, serviceAccountName: default, volumes: [{name: config, configMap: {name: config}}]}, metadata: {name: a}}}}
duration: 60000ms
