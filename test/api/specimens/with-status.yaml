# Objects as they appear in a running cluster: with a status, and with fields whose validation rules depend on
# each other.
- apiVersion: v1
  kind: Pod
  spec:
    nodeName: n
    resources: { limits: { cpu: '2', memory: 2Gi } }
    initContainers:
      - { name: s, image: i, restartPolicy: Always, resources: { requests: { cpu: '1' } } }
    containers:
      - { name: a, image: i, resources: { requests: { memory: 1Gi }, limits: { memory: 1Gi } } }
- apiVersion: v1
  kind: Pod
  spec: { resources: { limits: { cpu: '1', memory: 1Gi } }, containers: [&bare { name: a, image: i }] }
- apiVersion: v1
  kind: Pod
  spec:
    nodeName: n
    activeDeadlineSeconds: 100
    readinessGates: [{ conditionType: example.com/a }]
    initContainers:
      - { name: s, image: i, restartPolicy: Always, resources: &sized { limits: { cpu: '1', memory: 1Gi } } }
      - { name: b, image: i, resources: *sized }
    containers:
      - {
          name: a,
          image: i,
          resources: *sized,
          resizePolicy: [{ resourceName: memory, restartPolicy: RestartContainer }],
        }
      - { name: c, image: i, resources: *sized }
  status:
    phase: Running
    qosClass: Guaranteed
    podIP: 192.0.2.1
    podIPs: [{ ip: 192.0.2.1 }]
    hostIP: 192.0.2.2
    hostIPs: [{ ip: 192.0.2.2 }]
    conditions:
      [
        { type: Initialized, status: 'True' },
        { type: Ready, status: 'True' },
        { type: example.com/a, status: 'True' },
      ]
    initContainerStatuses:
      - {
          name: s,
          ready: true,
          started: true,
          restartCount: 2,
          state: &running { running: { startedAt: &then '2001-01-01T00:00:00Z' } },
        }
      - { name: b, state: &done { terminated: { exitCode: 0, reason: Completed, finishedAt: *then } } }
    containerStatuses:
      - { name: a, ready: true, restartCount: 1, state: *running, lastState: *done, resources: *sized }
      - { name: c, state: { waiting: { reason: CrashLoopBackOff } } }
- apiVersion: v1
  kind: Pod
  spec: { restartPolicy: Never, nodeName: n, initContainers: [{ name: b, image: i }], containers: [*bare] }
  status:
    phase: Failed
    initContainerStatuses: [{ name: b, state: { terminated: { exitCode: 1, signal: 9 } } }]
    containerStatuses: [{ name: a, state: *done }]
- apiVersion: v1
  kind: Pod
  metadata: { annotations: { kubernetes.io/config.mirror: a } }
  spec:
    {
      nodeName: n,
      hostNetwork: true,
      containers: [{ name: a, image: i, resources: *sized, ports: [{ containerPort: 80 }] }],
    }
- apiVersion: v1
  kind: Pod
  spec:
    os: { name: windows }
    hostNetwork: true
    securityContext: { windowsOptions: { hostProcess: true, runAsUserName: a } }
    containers: [{ name: a, image: i, resources: *sized, securityContext: {} }]
- apiVersion: v1
  kind: Pod
  metadata: { labels: { a: b } }
  spec:
    os: { name: linux }
    hostUsers: false
    dnsPolicy: None
    dnsConfig: { nameservers: [192.0.2.1], searches: [example.com], options: [{ name: ndots }] }
    schedulingGates: [{ name: a }]
    nodeSelector: { a: b }
    resourceClaims: [{ name: r, resourceClaimTemplateName: t }]
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution: &nodes
          nodeSelectorTerms:
            [
              {
                matchExpressions: [{ key: k, operator: Gt, values: ['1'] }],
                matchFields: [{ key: metadata.name, operator: In, values: [n] }],
              },
            ]
      podAntiAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
          - {
              weight: 1,
              podAffinityTerm:
                { topologyKey: z, labelSelector: &selector { matchLabels: { app: a } }, matchLabelKeys: [a] },
            }
    securityContext:
      {
        sysctls: [{ name: net.core.somaxconn, value: '1' }],
        seccompProfile: { type: Localhost, localhostProfile: a },
      }
    volumes:
      - {
          name: v,
          projected:
            {
              sources:
                [
                  { configMap: { name: c, items: [{ key: k, path: a }] } },
                  { downwardAPI: { items: [{ path: b, fieldRef: { fieldPath: metadata.labels } }] } },
                ],
            },
        }
      - { name: w, persistentVolumeClaim: { claimName: c } }
    containers:
      - name: a
        image: i
        resources: { limits: { memory: 1Gi, hugepages-2Mi: 2Mi, example.com/a: '1' } }
        securityContext:
          {
            allowPrivilegeEscalation: false,
            procMount: Unmasked,
            capabilities: { add: [NET_ADMIN] },
            appArmorProfile: { type: Localhost, localhostProfile: a },
          }
        volumeMounts: [{ name: v, mountPath: /v, readOnly: true, recursiveReadOnly: Enabled, subPath: a }]
        startupProbe: { exec: { command: [a] }, terminationGracePeriodSeconds: 1 }
- apiVersion: apps/v1
  kind: Deployment
  spec:
    replicas: 3
    minReadySeconds: 5
    strategy: { rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } }
    selector: *selector
    template: &template { metadata: { labels: { app: a } }, spec: { containers: [*bare] } }
  status:
    {
      replicas: 3,
      readyReplicas: 2,
      availableReplicas: 1,
      updatedReplicas: 3,
      collisionCount: 2,
      conditions: [{ type: Available, status: 'True' }],
    }
- apiVersion: apps/v1
  kind: StatefulSet
  spec:
    serviceName: s
    ordinals: { start: 1 }
    updateStrategy: { type: OnDelete }
    persistentVolumeClaimRetentionPolicy: { whenScaled: Delete }
    selector: *selector
    template: *template
  status: { replicas: 3, readyReplicas: 2, availableReplicas: 1, currentReplicas: 1, collisionCount: 2 }
- apiVersion: apps/v1
  kind: DaemonSet
  spec:
    {
      updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } },
      selector: *selector,
      template: *template,
    }
  status:
    {
      desiredNumberScheduled: 2,
      currentNumberScheduled: 2,
      numberMisscheduled: 0,
      numberReady: 1,
      collisionCount: 2,
    }
- apiVersion: batch/v1
  kind: Job
  spec:
    {
      completions: 4,
      parallelism: 2,
      template: &once { spec: { restartPolicy: Never, containers: [*bare] } },
    }
  status:
    {
      startTime: *then,
      active: 2,
      ready: 1,
      succeeded: 1,
      failed: 1,
      uncountedTerminatedPods: { succeeded: [a] },
    }
- apiVersion: batch/v1
  kind: Job
  spec: { completionMode: Indexed, completions: 2, parallelism: 2, template: *once }
  status:
    startTime: *then
    completionTime: '2001-01-01T00:01:00Z'
    succeeded: 2
    completedIndexes: 0-1
    conditions: [{ type: SuccessCriteriaMet, status: 'True' }, { type: Complete, status: 'True' }]
- apiVersion: batch/v1
  kind: Job
  spec:
    suspend: true
    managedBy: example.com/a
    template:
      {
        spec:
          {
            restartPolicy: Never,
            nodeSelector: { a: b },
            tolerations: [{ operator: Exists }],
            containers: [*bare],
          },
      }
- apiVersion: batch/v1
  kind: CronJob
  spec: { schedule: '@daily', timeZone: Etc/UTC, jobTemplate: { spec: { template: *once } } }
  status: { active: [{ name: a }], lastScheduleTime: *then }
- apiVersion: v1
  kind: Service
  spec:
    type: LoadBalancer
    externalTrafficPolicy: Local
    loadBalancerClass: example.com/a
    loadBalancerSourceRanges: [192.0.2.0/24]
    externalIPs: [192.0.2.9]
    selector: { app: a }
    ports: [{ name: a, port: 80 }, { name: b, port: 80, protocol: UDP, targetPort: a }]
  status:
    {
      loadBalancer:
        { ingress: [{ ip: 192.0.2.1, ports: [{ port: 80, protocol: TCP }] }, { hostname: example.com }] },
    }
- apiVersion: v1
  kind: Node
  metadata: { labels: { node-role.kubernetes.io/a: '' } }
  spec: { podCIDR: 10.0.0.0/24, podCIDRs: [10.0.0.0/24], providerID: a, unschedulable: true }
  status:
    capacity: { cpu: '1' }
    addresses: [{ type: InternalIP, address: 192.0.2.1 }, { type: ExternalIP, address: 192.0.2.2 }]
    conditions: [{ type: Ready, status: 'True' }]
    nodeInfo: { kubeletVersion: v1.34.0 }
- apiVersion: v1
  kind: PersistentVolumeClaim
  spec:
    accessModes: [ReadWriteOnce]
    resources: { requests: { storage: 2Gi } }
    volumeName: v
    volumeAttributesClassName: a
    dataSource: { kind: PersistentVolumeClaim, name: c }
  status:
    {
      phase: Bound,
      accessModes: [ReadWriteOnce],
      capacity: { storage: 1Gi },
      currentVolumeAttributesClassName: a,
    }
- apiVersion: v1
  kind: PersistentVolume
  spec:
    accessModes: [ReadWriteOncePod]
    capacity: { storage: 1Gi }
    claimRef: { namespace: default, name: c }
    volumeAttributesClassName: a
    csi: { driver: d, volumeHandle: h, nodeStageSecretRef: { name: s, namespace: n } }
  status: { phase: Bound }
- {
    apiVersion: v1,
    kind: Secret,
    type: kubernetes.io/tls,
    immutable: true,
    data: { tls.crt: YQ==, tls.key: YQ== },
  }
- {
    apiVersion: v1,
    kind: Secret,
    type: kubernetes.io/dockerconfigjson,
    stringData: { .dockerconfigjson: '{}' },
  }
- { apiVersion: v1, kind: Secret, type: kubernetes.io/basic-auth, stringData: { username: a } }
- { apiVersion: v1, kind: ConfigMap, immutable: true, data: { a: b }, binaryData: { c: YQ== } }
- apiVersion: v1
  kind: ResourceQuota
  spec:
    hard: { pods: '1', limits.cpu: '1' }
    scopes: [NotTerminating]
    scopeSelector: { matchExpressions: [{ scopeName: PriorityClass, operator: In, values: [a] }] }
  status: { hard: { pods: '1', limits.cpu: '1' }, used: { pods: '0' } }
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  spec:
    scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: a }
    maxReplicas: 3
    metrics:
      - {
          type: External,
          external: { metric: { name: a }, target: { type: AverageValue, averageValue: '1' } },
        }
      - {
          type: ContainerResource,
          containerResource:
            { name: cpu, container: a, target: { type: Utilization, averageUtilization: 50 } },
        }
      - {
          type: Object,
          object:
            {
              metric: { name: a },
              describedObject: { kind: Service, name: a },
              target: { type: Value, value: '1' },
            },
        }
  status:
    desiredReplicas: 1
    currentMetrics:
      - { type: External, external: { metric: { name: a }, current: { averageValue: '2' } } }
      - {
          type: ContainerResource,
          containerResource: { name: cpu, container: a, current: { averageUtilization: 20 } },
        }
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  spec:
    ingressClassName: a
    tls: [{ hosts: ['*.example.com'], secretName: s }]
    defaultBackend: { resource: { kind: A, name: a } }
    rules:
      [
        {
          host: '*.example.com',
          http:
            { paths: [{ path: /, pathType: Exact, backend: { service: { name: s, port: { name: p } } } }] },
        },
      ]
  status: { loadBalancer: { ingress: [{ ip: 192.0.2.1 }, { hostname: example.com }] } }
- apiVersion: resource.k8s.io/v1
  kind: ResourceClaim
  spec: { devices: { requests: [{ name: a, exactly: { deviceClassName: c } }] } }
  status:
    allocation:
      {
        devices: { results: [{ request: a, driver: example.com, pool: p, device: d }] },
        nodeSelector: *nodes,
      }
    reservedFor: [{ resource: pods, name: a, uid: a }]
    devices: [{ driver: example.com, pool: p, device: d, networkData: { ips: [192.0.2.1/24] } }]
