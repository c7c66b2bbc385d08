# Valid objects, at least one of each stored kind. Tests mutate one field at a time, so an object that sets more
# fields reaches more validation rules.
- apiVersion: v1
  kind: Pod
  metadata: { labels: { a: b } }
  spec:
    containers:
      - name: a
        image: i
        ports: [{ name: p, containerPort: 80, hostPort: 80 }]
        env:
          - { name: A, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          - { name: B, valueFrom: { resourceFieldRef: { resource: limits.cpu } } }
          - { name: C, valueFrom: { secretKeyRef: { name: s, key: k } } }
        envFrom: [{ configMapRef: { name: c } }]
        resources: { requests: { cpu: 100m }, limits: { cpu: '2', memory: 1Gi } }
        resizePolicy: [{ resourceName: cpu, restartPolicy: NotRequired }]
        volumeMounts: [{ name: v, mountPath: /v }]
        livenessProbe: { httpGet: { port: 80 } }
        readinessProbe: { grpc: { port: 80 } }
        lifecycle: { preStop: { sleep: { seconds: 1 } } }
    initContainers: [{ name: b, image: host, command: [pause] }]
    volumes: [{ name: v }]
    tolerations: [{ key: k, operator: Equal, value: v, effect: NoExecute }]
    topologySpreadConstraints:
      - {
          maxSkew: 1,
          topologyKey: zone,
          whenUnsatisfiable: DoNotSchedule,
          labelSelector: &selector { matchLabels: { app: a } },
        }
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution: &nodes
          nodeSelectorTerms: [{ matchExpressions: [{ key: k, operator: In, values: [v] }] }]
      podAffinity:
        requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: zone, labelSelector: *selector }]
- apiVersion: v1
  kind: PodTemplate
  template: &template
    metadata: { labels: { app: a } }
    spec: { containers: [{ name: a, image: host, command: [pause] }] }
- { apiVersion: v1, kind: ReplicationController, spec: { template: *template } }
- { apiVersion: apps/v1, kind: ReplicaSet, spec: { selector: *selector, template: *template } }
- { apiVersion: apps/v1, kind: Deployment, spec: { selector: *selector, template: *template } }
- { apiVersion: apps/v1, kind: DaemonSet, spec: { selector: *selector, template: *template } }
- apiVersion: apps/v1
  kind: StatefulSet
  spec:
    selector: *selector
    template: *template
    volumeClaimTemplates:
      - metadata: { name: v }
        spec: &claim { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
- { apiVersion: apps/v1, kind: ControllerRevision, revision: 1, data: { a: 1 } }
- apiVersion: batch/v1
  kind: Job
  spec: &job
    template:
      &once { spec: { restartPolicy: Never, containers: [{ name: a, image: host, command: [pause] }] } }
- apiVersion: batch/v1
  kind: Job
  spec:
    completionMode: Indexed
    completions: 3
    backoffLimitPerIndex: 1
    podFailurePolicy: { rules: [{ action: FailJob, onExitCodes: { operator: In, values: [1] } }] }
    successPolicy: { rules: [{ succeededIndexes: 0-1 }] }
    template: *once
- { apiVersion: batch/v1, kind: CronJob, spec: { schedule: '* * * * *', jobTemplate: { spec: *job } } }
- { apiVersion: v1, kind: ConfigMap, data: { a: b } }
- { apiVersion: v1, kind: Secret, data: { a: YQ== } }
- { apiVersion: v1, kind: ServiceAccount }
- { apiVersion: v1, kind: Namespace }
- { apiVersion: v1, kind: Node, spec: { taints: [{ key: k, effect: NoSchedule }] } }
- { apiVersion: v1, kind: Service, spec: { selector: { app: a }, ports: [{ port: 80 }] } }
- { apiVersion: v1, kind: Service, spec: { clusterIP: None } }
- { apiVersion: v1, kind: Service, spec: { type: ExternalName, externalName: example.com } }
- {
    apiVersion: v1,
    kind: Service,
    spec: { type: LoadBalancer, sessionAffinity: ClientIP, ports: [{ port: 80 }] },
  }
- { apiVersion: v1, kind: Endpoints, subsets: [{ addresses: [{ ip: 192.0.2.1 }], ports: [{ port: 80 }] }] }
- {
    apiVersion: discovery.k8s.io/v1,
    kind: EndpointSlice,
    addressType: IPv4,
    endpoints: [{ addresses: [192.0.2.1] }],
    ports: [{ port: 80 }],
  }
- { apiVersion: v1, kind: Event, involvedObject: &regarding { kind: Pod, namespace: default, name: a } }
- apiVersion: events.k8s.io/v1
  kind: Event
  regarding: *regarding
  eventTime: '2001-01-01T00:00:00.000000Z'
  reportingController: example.com/c
  reportingInstance: i
  action: A
  reason: R
  type: Normal
- {
    apiVersion: v1,
    kind: LimitRange,
    spec: { limits: [{ type: Container, min: { cpu: 100m }, max: { cpu: '2' } }] },
  }
- apiVersion: v1
  kind: ResourceQuota
  spec:
    {
      hard: { pods: '1' },
      scopeSelector: { matchExpressions: [{ scopeName: PriorityClass, operator: In, values: [a] }] },
    }
- { apiVersion: v1, kind: PersistentVolumeClaim, spec: *claim }
- apiVersion: v1
  kind: PersistentVolume
  spec:
    {
      accessModes: [ReadWriteOnce],
      capacity: { storage: 1Gi },
      csi: { driver: d, volumeHandle: h },
      nodeAffinity: { required: *nodes },
    }
- { apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: example.com/p }
- { apiVersion: storage.k8s.io/v1, kind: CSIDriver, spec: {} }
- { apiVersion: storage.k8s.io/v1, kind: CSINode, spec: { drivers: [{ name: d, nodeID: n }] } }
- { apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, storageClassName: c }
- {
    apiVersion: storage.k8s.io/v1,
    kind: VolumeAttachment,
    spec: { attacher: d, nodeName: n, source: { persistentVolumeName: v } },
  }
- { apiVersion: storage.k8s.io/v1, kind: VolumeAttributesClass, driverName: d, parameters: { a: b } }
- apiVersion: autoscaling/v1
  kind: HorizontalPodAutoscaler
  spec: { maxReplicas: 3, scaleTargetRef: &scaled { apiVersion: apps/v1, kind: Deployment, name: a } }
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  spec:
    maxReplicas: 3
    scaleTargetRef: *scaled
    metrics:
      - { type: Resource, resource: { name: cpu, target: { type: Utilization, averageUtilization: 50 } } }
      - { type: External, external: { metric: { name: m }, target: { type: Value, value: '1' } } }
- { apiVersion: policy/v1, kind: PodDisruptionBudget, spec: { minAvailable: 1, selector: *selector } }
- { apiVersion: coordination.k8s.io/v1, kind: Lease }
- { apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, value: 1 }
- { apiVersion: node.k8s.io/v1, kind: RuntimeClass, handler: h }
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  spec:
    rules:
      [
        {
          host: example.com,
          http:
            {
              paths: [{ path: /, pathType: Prefix, backend: { service: { name: s, port: { number: 80 } } } }],
            },
        },
      ]
- {
    apiVersion: networking.k8s.io/v1,
    kind: IngressClass,
    spec: { controller: example.com/c, parameters: { kind: K, name: n } },
  }
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  spec: { ingress: [{ from: [{ ipBlock: { cidr: 192.0.0.0/16 } }], ports: [{ port: 80 }] }] }
- { apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, spec: { cidrs: [10.96.0.0/24] } }
- {
    apiVersion: networking.k8s.io/v1,
    kind: IPAddress,
    metadata: { name: 192.0.2.9 },
    spec: { parentRef: { resource: things, name: n } },
  }
- {
    apiVersion: rbac.authorization.k8s.io/v1,
    kind: Role,
    rules: &rules [{ apiGroups: [''], resources: [pods], verbs: [get] }],
  }
- { apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, rules: *rules }
- {
    apiVersion: rbac.authorization.k8s.io/v1,
    kind: RoleBinding,
    roleRef: { kind: Role, name: r },
    subjects: [{ kind: User, name: u }],
  }
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  roleRef: { kind: ClusterRole, name: r }
  subjects: [{ kind: ServiceAccount, namespace: n, name: u }]
- apiVersion: certificates.k8s.io/v1
  kind: CertificateSigningRequest
  spec:
    signerName: example.com/s
    usages: [client auth]
    request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlISU1IQUNBUUF3RGpFTU1Bb0dBMVVFQXd3RGEybHRNRmt3RXdZSEtvWkl6ajBDQVFZSUtvWkl6ajBEQVFjRApRZ0FFRm9uVlNwaUJib1lxUkdPSktJekZFWER0RkZMUlpKMDF2c1V5a0lhOXlGY1VLbHF3WmVxLy9mT2hWYyszCjl1NE53am1ja1NtZDdVNmg0SWdHdmhQeE1xQUFNQW9HQ0NxR1NNNDlCQU1DQTBnQU1FVUNJUUQxV0FIM1o4U3MKSFI0aS9Bdysxb08zMmQ4NDJTdS95VlZ3MWFNcDlUN0ppZ0lnSk5jRm9NTi9KdHBVT1dPbFp0Um9YTXlWVnE1YgpOYk9SVnI2WEdIRWxQYUk9Ci0tLS0tRU5EIENFUlRJRklDQVRFIFJFUVVFU1QtLS0tLQo=
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingWebhookConfiguration
  webhooks:
    - name: a.example.com
      clientConfig: { url: 'https://localhost:1/' }
      sideEffects: None
      admissionReviewVersions: [v1]
      rules:
        &operations [
          { operations: [CREATE], apiGroups: [none.example.com], apiVersions: [v1], resources: [things] },
        ]
      matchConditions: [{ name: c, expression: 'true' }]
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingWebhookConfiguration
  webhooks:
    - {
        name: a.example.com,
        clientConfig: { service: { namespace: n, name: s } },
        sideEffects: None,
        admissionReviewVersions: [v1],
      }
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  spec: { matchConstraints: { resourceRules: *operations }, validations: [{ expression: 'true' }] }
- {
    apiVersion: admissionregistration.k8s.io/v1,
    kind: ValidatingAdmissionPolicyBinding,
    spec: { policyName: p, validationActions: [Deny] },
  }
- apiVersion: flowcontrol.apiserver.k8s.io/v1
  kind: FlowSchema
  spec:
    priorityLevelConfiguration: { name: catch-all }
    rules:
      - subjects: [{ kind: User, user: { name: u } }]
        resourceRules: [{ verbs: [get], apiGroups: [''], resources: [pods], namespaces: [n] }]
- apiVersion: flowcontrol.apiserver.k8s.io/v1
  kind: PriorityLevelConfiguration
  spec: { type: Limited, limited: { limitResponse: { type: Queue, queuing: {} } } }
- {
    apiVersion: resource.k8s.io/v1,
    kind: DeviceClass,
    spec: { selectors: [{ cel: { expression: 'true' } }] },
  }
- {
    apiVersion: resource.k8s.io/v1,
    kind: ResourceClaim,
    spec: &devices { devices: { requests: [{ name: a, exactly: { deviceClassName: c } }] } },
  }
- { apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, spec: { spec: *devices } }
- apiVersion: resource.k8s.io/v1
  kind: ResourceSlice
  spec: { driver: d, nodeName: n, pool: { name: p, resourceSliceCount: 1 }, devices: [{ name: a }] }
- apiVersion: apiregistration.k8s.io/v1
  kind: APIService
  metadata: { name: v1.local.example.com }
  spec: { group: local.example.com, version: v1, groupPriorityMinimum: 1, versionPriority: 1 }
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: { name: widgets.example.com }
  spec:
    group: example.com
    scope: Namespaced
    names: { plural: widgets, kind: Widget }
    versions:
      - name: v1
        served: true
        storage: true
        schema:
          {
            openAPIV3Schema:
              {
                type: object,
                properties: { a: { type: string }, b: { type: array, items: { type: integer } } },
              },
          }
