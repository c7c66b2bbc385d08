# Templates from which templates.ts generates the objects that managers write.
#   name?  optional      name!  always present      name  omitted only from partial objects
#   [or, a, b]  one of the values      [a, b]  a subset of the values, in either order
- apiVersion!: v1
  kind!: ConfigMap
  metadata!: &metadata
    labels?: { a?: [or, x, y], b?: x }
    annotations?: { a?: [or, x, y], b?: x }
    finalizers?: [example.com/a, example.com/b]
    ownerReferences?:
      - { uid!: '1', apiVersion!: v1, kind!: Node, name!: [or, a, b], controller?: true }
      - { uid!: '2', apiVersion!: v1, kind!: Node, name!: c }
  data?: { a?: [or, x, y], b?: [or, x, ''], c?: x }
  binaryData?: { d?: [or, YQ==, Yg==] }
- apiVersion!: v1
  kind!: Secret
  metadata!: *metadata
  data?: { a?: [or, YQ==, Yg==], b?: YQ== }
  stringData?: { a?: [or, a, c], c?: c }
  type?: Opaque
- apiVersion!: apps/v1
  kind!: Deployment
  metadata!: *metadata
  spec:
    replicas?: &count [or, 0, 1, 2]
    paused?: &flag [or, true, false]
    selector: &selector { matchLabels!: { app!: a } }
    strategy?:
      type?: [or, RollingUpdate, RollingUpdate, Recreate]
      rollingUpdate?: { maxSurge?: [or, 1, 25%] }
    template: &template
      metadata: { labels: { app: a, b?: [or, x, y] } }
      spec:
        containers:
          - name!: a
            image: &image [or, 'i:1', i]
            args?: [a, b]
            env?: [{ name!: A, value?: [or, x, y] }, { name!: B, value?: x }, { name!: C }]
            ports?: [{ containerPort!: 80, protocol?: [or, TCP, UDP], name?: p }, { containerPort!: 81 }]
            resources?: { limits?: { cpu?: [or, 1, 1000m, '2'] }, requests?: { cpu?: 0.5 } }
          - { name!: b, image: *image }
        nodeSelector?: { a?: x, b?: x }
        serviceAccountName?: [or, a, b]
        securityContext?: { runAsUser?: *count }
        volumes?: [[or, { name!: v, emptyDir?: {} }, { name!: v, configMap: { name: c } }], { name!: w }]
  status?:
    replicas?: *count
    conditions?: &conditions
      - { type!: A, status: &truth [or, 'True', 'False'], reason?: R }
      - { type!: B, status: *truth }
- apiVersion!: apps/v1
  kind!: StatefulSet
  metadata!: *metadata
  spec:
    replicas?: *count
    selector: *selector
    template: *template
    updateStrategy?: { type?: [or, RollingUpdate, OnDelete], rollingUpdate?: { partition?: *count } }
    persistentVolumeClaimRetentionPolicy?: { whenScaled?: [or, Retain, Delete] }
    volumeClaimTemplates:
      - metadata!: { name!: c }
        spec!: { accessModes!: [ReadWriteOnce], resources!: { requests!: { storage!: 1Gi } } }
  status?: { replicas?: *count, conditions?: *conditions }
- apiVersion!: apps/v1
  kind!: DaemonSet
  metadata!: *metadata
  spec: { selector: *selector, template: *template, minReadySeconds?: *count }
  status?: { numberReady?: *count, conditions?: *conditions }
- apiVersion!: v1
  kind!: ReplicationController
  metadata!: *metadata
  spec: { replicas?: *count, selector?: { app!: a }, template: *template }
  status?: { replicas?: *count, conditions?: *conditions }
- apiVersion!: batch/v1
  kind!: Job
  metadata!: *metadata
  spec:
    parallelism?: *count
    suspend?: *flag
    backoffLimit?: *count
    template: { spec: { restartPolicy: Never, containers: [{ name!: a, image: i }] } }
  status?: { active?: *count, conditions?: *conditions }
- apiVersion!: v1
  kind!: Pod
  metadata!: *metadata
  spec:
    nodeName: n
    activeDeadlineSeconds?: [or, 20, 10]
    containers: [{ name!: a, image: [or, 'i:1', 'i:2'], resources: { limits: { cpu: [or, 1, 1, 2] } } }]
    tolerations?: [{ key!: a, operator!: Exists }]
  status?:
    phase?: [or, Pending, Running, Succeeded]
    podIP?: &address [or, 192.0.2.1, 192.0.2.2]
    podIPs?: [{ ip!: *address }]
    conditions?: *conditions
- apiVersion!: v1
  kind!: Service
  metadata!: *metadata
  spec:
    type?: [or, ClusterIP, NodePort, LoadBalancer, ExternalName]
    externalName?: example.com
    selector?: { a?: x, b?: x }
    ports:
      - { port!: 80, name: a, protocol?: [or, TCP, UDP], targetPort?: [or, 8080, p] }
      - { port!: 81, name: b }
    sessionAffinity?: [or, None, ClientIP]
    externalTrafficPolicy?: [or, Cluster, Local]
    clusterIP?: [or, '', '', None]
    ipFamilies?: [IPv4, IPv6]
    ipFamilyPolicy?: [or, SingleStack, PreferDualStack, RequireDualStack]
  status?: { loadBalancer?: { ingress?: [{ ip!: *address }] } }
- apiVersion!: v1
  kind!: Node
  metadata!: *metadata
  spec?:
    unschedulable?: *flag
    podCIDR?: 192.0.2.0/24
    podCIDRs?: [192.0.2.0/24]
    taints?: [{ key!: a, effect!: NoSchedule }, { key!: b, effect!: NoExecute }]
  status?:
    capacity?: { cpu?: *count, pods?: 10 }
    addresses?: [{ type!: InternalIP, address: *address }, { type!: Hostname, address: n }]
    nodeInfo?: { architecture?: [or, amd64, arm64] }
    conditions?: *conditions
- apiVersion!: v1
  kind!: Namespace
  metadata!: *metadata
  spec?: { finalizers?: [kubernetes, example.com/a] }
  status?: { phase?: [or, Active, Terminating], conditions?: *conditions }
- apiVersion!: v1
  kind!: ServiceAccount
  metadata!: *metadata
  secrets?: [{ name!: a, namespace?: n }, { name!: b }]
  imagePullSecrets?: [{ name!: a }, { name!: b }]
  automountServiceAccountToken?: *flag
- apiVersion!: v1
  kind!: PersistentVolumeClaim
  metadata!: *metadata
  spec:
    accessModes: [ReadWriteOnce]
    resources: { requests: { storage: 1Gi } }
    volumeName?: v
  status?: { phase?: [or, Pending, Bound], capacity?: { storage?: 1Gi }, conditions?: *conditions }
- apiVersion!: policy/v1
  kind!: PodDisruptionBudget
  metadata!: *metadata
  spec?: { minAvailable?: [or, 1, 50%], selector?: { matchLabels?: { a?: x, b?: x } } }
  status?: { expectedPods?: *count }
- apiVersion!: autoscaling/v2
  kind!: HorizontalPodAutoscaler
  metadata!: *metadata
  spec:
    maxReplicas: [or, 2, 3]
    scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: [or, a, b] }
    behavior?: { scaleUp?: { stabilizationWindowSeconds?: *count } }
  status?: { desiredReplicas?: *count, conditions?: *conditions }
- apiVersion!: rbac.authorization.k8s.io/v1
  kind!: ClusterRole
  metadata!: *metadata
  rules?: [{ verbs!: [get, list], nonResourceURLs!: [/a] }]
  aggregationRule?: { clusterRoleSelectors: [*selector] }
