# Scenarios for the controllers, each a list of steps that runs in its own namespace.
#   apply:  creates the object named `a`, or patches it (RFC 7386)
#   delete: deletes the object of that kind named `a`, with `propagationPolicy`
#   end:    terminates running pods with that exit code: all, or those whose names match `only`
# New pods start and become ready automatically, except that those with the image `broken` never become ready.
deployment:
  - apply: &deployment
      apiVersion: apps/v1
      kind: Deployment
      spec:
        replicas: 4
        selector: &selector { matchLabels: { app: a } }
        template: &one
          metadata: { labels: { app: a } }
          spec: { containers: [{ name: a, image: one, ports: [{ name: web, containerPort: 8080 }] }] }
  - apply: { <<: *deployment, spec: { template: &two { spec: { containers: [{ name: a, image: two }] } } } }
  - apply:
      { <<: *deployment, spec: { template: &broken { spec: { containers: [{ name: a, image: broken }] } } } }
  - apply: { <<: *deployment, spec: { replicas: 9 } }
  - apply: { <<: *deployment, spec: { template: *one } }
  - apply: { <<: *deployment, spec: { revisionHistoryLimit: 1 } }
  - apply: { <<: *deployment, spec: { paused: true, replicas: 2, template: *two } }
  - apply: { <<: *deployment, spec: { paused: false, strategy: { type: Recreate, rollingUpdate: null } } }
  - { delete: *deployment, propagationPolicy: Foreground }
replicaset:
  - apply: &pod { apiVersion: v1, kind: Pod, <<: *one }
  - apply:
      &replicaset {
        apiVersion: apps/v1,
        kind: ReplicaSet,
        spec: { replicas: 2, selector: *selector, template: *one },
      }
  - apply: { apiVersion: v1, kind: Pod, metadata: { labels: { app: other } } }
  - end: 1
  - { delete: *replicaset, propagationPolicy: Orphan }
quota:
  - apply:
      &quota {
        apiVersion: v1,
        kind: ResourceQuota,
        spec: { hard: { pods: '2', count/replicationcontrollers: '5', services: '1' } },
      }
  - apply: &replication { apiVersion: v1, kind: ReplicationController, spec: { replicas: 3, template: *one } }
  - apply: { <<: *replication, spec: { replicas: 1 } }
statefulset:
  - apply: &statefulset
      apiVersion: apps/v1
      kind: StatefulSet
      spec:
        replicas: 3
        serviceName: a
        selector: *selector
        template: *one
        volumeClaimTemplates:
          - metadata: { name: data }
            spec: &claim { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
  - apply: { <<: *statefulset, spec: { template: *two, updateStrategy: { rollingUpdate: { partition: 2 } } } }
  - apply: { <<: *statefulset, spec: { updateStrategy: { rollingUpdate: { partition: 0 } } } }
  - apply:
      {
        <<: *statefulset,
        spec: { persistentVolumeClaimRetentionPolicy: { whenScaled: Delete, whenDeleted: Delete } },
      }
  - apply: { <<: *statefulset, spec: { replicas: 2 } }
  - apply: { <<: *statefulset, spec: { ordinals: { start: 1 } } }
  - apply: { <<: *statefulset, spec: { template: *broken } }
  - delete: *statefulset
daemonset:
  - apply: &daemonset { apiVersion: apps/v1, kind: DaemonSet, spec: { selector: *selector, template: *one } }
  - apply: { <<: *daemonset, spec: { template: *two } }
  - apply:
      {
        <<: *daemonset,
        spec: { template: { spec: { nodeSelector: { topology.kubernetes.io/zone: north } } } },
      }
  - apply:
      {
        <<: *daemonset,
        spec: { template: *broken, updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } },
      }
  - apply: { <<: *daemonset, spec: { template: *two } }
job:
  - apply: &job
      apiVersion: batch/v1
      kind: Job
      spec:
        suspend: true
        completions: 3
        parallelism: 2
        template: &once { spec: { restartPolicy: Never, containers: [{ name: a, image: one }] } }
  - apply: { <<: *job, spec: { suspend: false } }
  - end: 0
  - end: 0
  - apply: { <<: *job, spec: { ttlSecondsAfterFinished: 0 } }
deleted-job:
  - apply: { <<: *job, spec: { parallelism: 3, template: *once } }
  - apply: { <<: *job, spec: { parallelism: 2 } }
  - { delete: *job, propagationPolicy: Background }
job-of-another:
  - apply: { <<: *job, spec: { managedBy: example.com/other, template: *once } }
late-job:
  - apply: { <<: *job, spec: { template: *once } }
  - apply: { <<: *job, spec: { activeDeadlineSeconds: 1 } }
failing-job:
  - apply: { <<: *job, spec: { backoffLimit: 0, template: *once } }
  - end: 1
indexed-job:
  - apply:
      {
        <<: *job,
        spec:
          {
            <<: &indexed { completionMode: Indexed, completions: 3, parallelism: 3, template: *once },
            backoffLimitPerIndex: 0,
          },
      }
  - { end: 1, only: ^a-1- }
  - end: 0
job-with-failure-policy:
  - apply:
      {
        <<: *job,
        spec:
          {
            <<: *indexed,
            podFailurePolicy: { rules: [{ action: FailJob, onExitCodes: { operator: In, values: [42] } }] },
          },
      }
  - { end: 42, only: ^a-1- }
job-with-success-policy:
  - apply: { <<: *job, spec: { <<: *indexed, successPolicy: { rules: [{ succeededIndexes: '0' }] } } }
  - { end: 0, only: ^a-0- }
service:
  - apply:
      &service {
        apiVersion: v1,
        kind: Service,
        metadata: { labels: { team: x } },
        spec: { selector: { app: a }, ports: [{ name: web, port: 80, targetPort: web, appProtocol: http }] },
      }
  - apply: *pod
  - apply: { <<: *service, spec: { trafficDistribution: PreferClose } }
  - end: 0
  - delete: *service
headless-service:
  - apply: { <<: *service, spec: { selector: { app: a }, clusterIP: None } }
  - apply: { <<: *pod, spec: { hostname: h, subdomain: a, containers: [{ name: a, image: broken }] } }
  - apply: { <<: *service, spec: { publishNotReadyAddresses: true } }
mirrored-endpoints:
  - apply: { <<: *service, spec: { ports: [{ port: 80 }] } }
  - apply:
      {
        apiVersion: v1,
        kind: Endpoints,
        subsets: [{ addresses: [{ ip: 192.0.2.1 }], ports: [{ port: 80 }] }],
      }
disruption-budget:
  - apply:
      &budget {
        apiVersion: policy/v1,
        kind: PodDisruptionBudget,
        spec: { minAvailable: 1, selector: *selector },
      }
  - apply: *deployment
  - apply: { <<: *budget, spec: { minAvailable: null, maxUnavailable: 30% } }
  - apply: { <<: *deployment, spec: { template: *broken } }
volume:
  - apply:
      {
        apiVersion: v1,
        kind: PersistentVolume,
        spec:
          {
            storageClassName: c,
            accessModes: [ReadWriteOnce],
            capacity: { storage: 2Gi },
            hostPath: { path: /a },
          },
      }
  - apply: &pvc { apiVersion: v1, kind: PersistentVolumeClaim, spec: { <<: *claim, storageClassName: c } }
  - apply:
      <<: *pod
      spec:
        containers: [{ name: a, image: one }]
        volumes:
          [
            { name: v, persistentVolumeClaim: { claimName: a } },
            { name: w, ephemeral: { volumeClaimTemplate: { spec: *claim } } },
          ]
  - delete: *pvc
  - delete: *pod
attributes-class:
  - apply:
      &attributes {
        apiVersion: storage.k8s.io/v1,
        kind: VolumeAttributesClass,
        driverName: d,
        parameters: { a: b },
      }
  - apply: { <<: *pvc, spec: { <<: *claim, volumeAttributesClassName: a } }
  - delete: *attributes
  - delete: *pvc
token:
  - apply: &account { apiVersion: v1, kind: ServiceAccount }
  - apply:
      {
        apiVersion: v1,
        kind: Secret,
        type: kubernetes.io/service-account-token,
        metadata: { annotations: { kubernetes.io/service-account.name: a } },
      }
  - delete: *account
