# A volume that is only mounted read-only is not expanded.
name: kubelet-read-only-volume-not-expanded
component: kubelet-volumes
timeline:
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app:1, env: [{name: STOP_MILLIS, value: "3000"}], volumeMounts: [{name: scratch, mountPath: /scratch}, {name: config, mountPath: /config}, {name: a, mountPath: /a, readOnly: true}]}], nodeName: node, restartPolicy: OnFailure, serviceAccountName: default, volumes: [{name: scratch, emptyDir: {}}, {name: config, configMap: {name: b, defaultMode: 256, optional: true}}, {name: a, persistentVolumeClaim: {claimName: y, readOnly: true}}], securityContext: {sysctls: [{name: b, value: a}]}}, metadata: {name: b, namespace: default}}}}
  - {at: 72907ms, expand: {name: y, storage: "366"}}
duration: 120000ms
