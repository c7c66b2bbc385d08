# A set keeps its pods when another set adopts its orphaned revision.
name: statefulset-revision-adopted-by-another
component: statefulset
settings:
  variant: 5
timeline:
  - {at: 0ms, create: {resource: statefulsets, object: {spec: {selector: {matchLabels: {app: web}, matchExpressions: [{key: app, operator: In, values: [web, a]}]}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:1}]}}, revisionHistoryLimit: 1, replicas: 0, updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}, podManagementPolicy: OrderedReady, persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Retain}, volumeClaimTemplates: [{metadata: {name: a}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}, metadata: {name: web, namespace: default}}}}
  - {at: 0ms, create: {resource: statefulsets, object: {spec: {selector: {matchLabels: {app: web}, matchExpressions: [{key: app, operator: In, values: [web, a]}]}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:1}], securityContext: {appArmorProfile: {type: Unconfined}}}}, revisionHistoryLimit: 1, replicas: 2, updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}, podManagementPolicy: OrderedReady, persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}, volumeClaimTemplates: [{metadata: {name: a}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}, metadata: {name: web-1, namespace: default}}}}
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], nodeName: node-3, initContainers: [{name: init, image: app, livenessProbe: {exec: {command: ["true"]}, periodSeconds: 2}, restartPolicy: Always}], volumes: [{name: a, nfs: {server: b, path: /b}}]}, metadata: {labels: {app: web}, name: web-1, namespace: default, finalizers: [example.com/hold], annotations: {a: a}}}}}
  - {at: 5859ms, patch: {resource: controllerrevisions, object: 6, patch: {metadata: {ownerReferences: null}}, type: strategic}}
duration: 60000ms
