# A pod on a missing node does not keep another pod's claim from being provisioned.
name: local-volume-pod-on-missing-node
component: volume-binder
settings:
  variant: 4
timeline:
  - {at: 0ms, create: {resource: storageclasses, object: {provisioner: drydock.dev/local-path, metadata: {annotations: {storageclass.kubernetes.io/is-default-class: "true"}, name: a}, volumeBindingMode: WaitForFirstConsumer, mountOptions: [a]}}}
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], nodeName: node-2, volumes: [{name: a, persistentVolumeClaim: {claimName: a}}], initContainers: [{name: setup, image: app, restartPolicy: Always, workingDir: /b}]}, status: {phase: Pending}, metadata: {name: q, namespace: default}}}}
  - {at: 1257ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}, metadata: {annotations: {volume.kubernetes.io/selected-node: node-2}, name: a, namespace: default}}}}
  - {at: 6297ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], nodeName: node-1, volumes: [{name: a, persistentVolumeClaim: {claimName: a}}, {name: b, persistentVolumeClaim: {claimName: b}}], initContainers: [{name: init, image: app, workingDir: /a}]}, status: {phase: Pending}, metadata: {name: p, namespace: default}}}}
  - {at: 9478ms, create: {resource: nodes, object: {spec: {taints: [{key: node.kubernetes.io/unreachable, effect: NoExecute}], unschedulable: false}, metadata: {name: node-2}}}}
duration: 60000ms
