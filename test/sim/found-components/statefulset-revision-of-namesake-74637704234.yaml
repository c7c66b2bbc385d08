# A set gives its template one hash, even while the revision of a deleted namesake has that name.
name: statefulset-revision-of-namesake
component: statefulset
settings:
  variant: 0
timeline:
  - {at: 0ms, create: {resource: statefulsets, object: {spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:1}]}}, replicas: 3, updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}, podManagementPolicy: Parallel, persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Retain}, volumeClaimTemplates: [{metadata: {name: a}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], revisionHistoryLimit: 1}, metadata: {name: web, namespace: default}}}}
  - {at: 0ms, fault: {effect: fail, for: 13184ms, target: statefulsets, chance: 0.5}}
  - {at: 1212ms, patch: {resource: statefulsets, object: 6, patch: {spec: {template: {spec: {containers: [{name: main, image: app:2}]}}, minReadySeconds: null, revisionHistoryLimit: null, replicas: 1, updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}, podManagementPolicy: Parallel, persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Delete}, volumeClaimTemplates: [{metadata: {name: a}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}}}
  - {at: 1212ms, race: {resource: statefulsets, nth: 2, how: replace}}
  - {at: 24859ms, delete: {resource: controllerrevisions, object: 4}}
duration: 60000ms
