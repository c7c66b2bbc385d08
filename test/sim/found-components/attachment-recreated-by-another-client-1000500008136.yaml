# Another client recreates an attachment, which the controller has not seen yet.
name: attachment-recreated-by-another-client
component: attach-detach
settings: {variant: 10}
timeline:
  - {at: 0ms, fault: {effect: late, target: volumeattachments, delay: 30s, for: 900s, verb: delete, times: 15}}
  - {at: 0ms, create: {resource: nodes, object: {spec: {}, metadata: {labels: {stuck: attacher}, name: node-1}, status: {conditions: [{type: Ready, status: "True"}]}}}}
  - {at: 0ms, create: {resource: nodes, object: {spec: {taints: [{key: node.kubernetes.io/not-ready, effect: PreferNoSchedule, value: b}]}, metadata: {labels: {}, name: node-2}, status: {conditions: [{type: Ready, status: "True"}]}}}}
  - {at: 0ms, create: {resource: persistentvolumes, object: {spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, csi: {driver: a, volumeHandle: a}, claimRef: {namespace: default, name: a}}, metadata: {name: a}}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: a, volumeMode: Block}, metadata: {name: a, namespace: default}}}}
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], volumes: [{name: a, persistentVolumeClaim: {claimName: a}}], serviceAccount: b}, status: {phase: Pending}, metadata: {name: p, namespace: default}}}}
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], nodeName: node-1, volumes: [{name: a, persistentVolumeClaim: {claimName: a}}], serviceAccount: a}, status: {phase: Pending}, metadata: {name: q, namespace: default}}}}
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], nodeName: node-2, volumes: [{name: a, persistentVolumeClaim: {claimName: a}}, {name: b, persistentVolumeClaim: {claimName: b}}], serviceAccount: b}, status: {phase: Pending}, metadata: {name: r, namespace: default}}}}
  - {at: 62ms, race: {resource: volumeattachments, nth: 2, how: replace}}
  - {at: 163ms, delete: {resource: pods, object: 7, gracePeriodSeconds: 0}}
duration: 20000ms
