/** The values that a schema cannot suggest. They are few, so that selectors and references often match. */

/**
 * A key is the end of a field's path, which may start with a type, or a type alone. The choices are items for a list
 * (an array is the whole list), entries for a map, and starting points for a struct. A field without any is not drawn.
 */
export type Vocabulary = Readonly<Record<string, readonly unknown[]>>;

export const containers = [{ name: 'main', image: 'app' }];
export const holdFinalizer = 'example.com/hold';

const zone = 'topology.kubernetes.io/zone';
const labels = { app: 'web' };
const template = { metadata: { labels }, spec: { containers } };
const storage = ['1Gi', '2Gi', '3Gi'].map((size) => ({ storage: size }));
const accessModes = ['ReadWriteOnce'];
const claim = { accessModes, resources: { requests: storage[0] } };
const nodeNames = ['node-1', 'node-2', 'node-3'];
const fieldRef = { fieldPath: 'metadata.name' };
const requirement = (key: string, ...values: string[]) => ({ key, operator: 'In', values });
const named = (...names: string[]) => names.map((name) => ({ name, image: 'app' }));

/** Gives several keys, which are separated by spaces, the same value. */
export function each<T>(keys: string, value: T): Record<string, T> {
  return Object.fromEntries(keys.split(/\s+/).map((key) => [key, value]));
}

export const vocabulary: Vocabulary = {
  bool: [true, true, false],
  ...each('int32 int64', [0, 1, 1, 2, 2, 3, 5]),
  seconds: [0, 1, 2, 5, 30, 90],
  IntOrString: [0, 1, 1, 2, '0%', '25%', '34%', '50%', '100%'],
  Quantity: ['0', '100m', '1', '2', '1Mi'],
  bytes: ['YQ==', 'Yg=='],
  Time: ['2020-01-01T00:00:00Z'],
  MicroTime: ['2020-01-01T00:00:00.000000Z'],
  raw: [{}],

  ...each('labels matchLabels ServiceSpec.selector', [
    labels,
    labels,
    { app: 'db' },
    { tier: 'a' },
    { tier: 'b' },
  ]),
  finalizers: [holdFinalizer],
  ...each('namespace namespaces', ['default', 'other']),
  LabelSelectorRequirement: [requirement('app', 'web'), { key: 'tier', operator: 'DoesNotExist' }],
  ...each('LabelSelectorRequirement.key matchLabelKeys mismatchLabelKeys', ['app', 'tier']),
  'LabelSelectorRequirement.values': ['web', 'db', 'a'],

  ...each('nodeName nominatedNodeName matchFields.values ForNode.name', nodeNames),
  ...each('Node.metadata.labels nodeSelector', [
    { [zone]: 'a' },
    { [zone]: 'b' },
    { disk: 'ssd' },
    { disk: 'hdd' },
  ]),
  NodeSelectorRequirement: [
    requirement(zone, 'a'),
    requirement('disk', 'ssd'),
    { key: 'disk', operator: 'Exists' },
  ],
  ...each('NodeSelectorRequirement.key matchLabelExpressions.key', [zone, 'disk']),
  matchFields: nodeNames.map((name) => requirement('metadata.name', name)),
  'matchFields.key': ['metadata.name'],
  ...each('topologyKey topologyKeys', [zone, 'kubernetes.io/hostname']),
  ...each(
    'PodAffinityTerm TopologySpreadConstraint',
    ['web', 'db'].map((app) => ({ labelSelector: { matchLabels: { app } } })),
  ),
  ...each('Taint.key Toleration.key', [
    'dedicated',
    'maintenance',
    'node.kubernetes.io/not-ready',
    'node.kubernetes.io/unreachable',
  ]),
  Toleration: [{ operator: 'Exists' }, { key: 'dedicated' }, { key: 'maintenance', operator: 'Exists' }],
  schedulerName: ['default-scheduler', 'other'],

  PodSpec: [{ containers }],
  containers: named('helper'),
  initContainers: [...named('init', 'setup'), { name: 'setup', image: 'app', restartPolicy: 'Always' }],
  ephemeralContainers: named('debug'),
  ...each('Container.name containerName targetContainerName container', ['main', 'helper']),
  ...each('Container.image reference', ['app', 'app:1', 'app:2']),
  ResourceList: [
    { cpu: '0' },
    { cpu: '100m' },
    { cpu: '1' },
    { memory: '64Mi' },
    { cpu: '1', memory: '1Gi' },
  ],
  ...each('Probe LifecycleHandler', [{ exec: { command: ['true'] } }, { httpGet: { port: 8080 } }]),
  ...each('exitCodes.values onExitCodes.values', [0, 1, 1, 2, 137]),
  ContainerRestartRule: [{ exitCodes: { operator: 'In', values: [1] } }],
  'ObjectFieldSelector.fieldPath': [
    'metadata.name',
    'metadata.labels',
    "metadata.labels['app']",
    'status.podIP',
  ],
  'ObjectFieldSelector.apiVersion': ['v1'],
  ResourceFieldSelector: [{ containerName: 'main' }],
  'ResourceFieldSelector.resource': ['limits.cpu', 'limits.memory', 'requests.memory'],
  ...each('SeccompProfile AppArmorProfile', [{ type: 'RuntimeDefault' }]),
  'PodOS.name': ['linux'],
  expirationSeconds: [600, 3600],

  ...each(
    'configMap configMapRef secretRef configMapKeyRef secretKeyRef SecretProjection PodDNSConfigOption',
    [{ name: 'a' }],
  ),
  SecretVolumeSource: [{ secretName: 'a' }],
  EnvFromSource: [{ configMapRef: { name: 'a' } }, { secretRef: { name: 'a' } }],
  ImageVolumeSource: [{ reference: 'app' }],
  DownwardAPIVolumeFile: [{ fieldRef }],
  medium: ['', 'Memory'],
  ...each('mode defaultMode', [0o400, 0o644]),
  ...each('mountPath devicePath workingDir terminationMessagePath hostPath.path nfs.path local.path', [
    '/a',
    '/b',
  ]),
  SecretReference: [{ name: 'a', namespace: 'default' }],
  ...each('dataSource dataSourceRef', [{ kind: 'PersistentVolumeClaim' }]),
  PersistentVolumeClaimSpec: [claim],
  volumeClaimTemplates: ['a', 'b'].map((name) => ({ metadata: { name } })),
  PersistentVolumeSpec: [{ accessModes, capacity: storage[0], hostPath: { path: '/a' } }],
  ...each('VolumeResourceRequirements.requests PersistentVolumeSpec.capacity', storage),
  claimRef: ['a', 'b'].map((name) => ({ namespace: 'default', name })),

  ServiceSpec: [{ ports: [{ name: 'http', port: 80 }] }],
  ServicePort: [{ name: 'metrics' }],
  ...each('port containerPort hostPort', [80, 8080]),
  ...each('targetPort httpGet.port tcpSocket.port', [80, 8080, 'http', 'metrics']),
  'ports.name': ['http', 'metrics'],
  ...each('nodePort healthCheckNodePort', [30_001, 30_002, 30_003]),
  ...each('ip podIP hostIP externalIPs nameservers Endpoint.addresses', [
    '192.0.2.1',
    '192.0.2.2',
    '192.0.2.3',
  ]),
  ...each('clusterIP clusterIPs', ['None']),
  ...each('podCIDR podCIDRs cidr cidrs loadBalancerSourceRanges', ['10.42.0.0/24', '10.42.1.0/24']),
  EndpointSlice: [{ addressType: 'IPv4' }],
  EndpointSubset: [{ addresses: [{ ip: '192.0.2.1' }], ports: [{ name: 'http', port: 80 }] }],
  trafficDistribution: ['PreferClose', 'PreferSameZone', 'PreferSameNode'],

  ...each('DeploymentSpec ReplicaSetSpec StatefulSetSpec DaemonSetSpec', [
    { selector: { matchLabels: labels }, template },
  ]),
  ReplicationControllerSpec: [{ selector: labels, template }],
  JobSpec: [{ template: { spec: { containers, restartPolicy: 'Never' } } }],
  PodFailurePolicyRule: [
    { onExitCodes: { operator: 'In', values: [1] } },
    { onPodConditions: [{ type: 'DisruptionTarget' }] },
  ],
  succeededIndexes: ['0', '1', '0-1', '0,2'],
  managedBy: ['kubernetes.io/job-controller', 'example.com/other'],
  schedule: ['* * * * *', '*/2 * * * *', '@hourly'],
  timeZone: ['UTC', 'Asia/Kolkata', 'America/New_York'],
  HorizontalPodAutoscalerSpec: [{ maxReplicas: 5 }],
  CrossVersionObjectReference: [{ apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' }],
  MetricTarget: [{ type: 'AverageValue', averageValue: '100m' }],
  averageUtilization: [20, 50, 100],
  'HPAScalingPolicy.value': [1, 2, 50, 100],
  hard: [
    { pods: '0' },
    { pods: '2' },
    { 'requests.cpu': '1' },
    { 'limits.memory': '1Gi' },
    { configmaps: '1' },
  ],

  PodTemplate: [{ template }],
  ControllerRevision: [{ data: {} }],
  LimitRangeItem: [{ type: 'Container' }],
  ServiceCIDRSpec: [{ cidrs: ['10.43.0.0/24'] }],
  VolumeAttachmentSource: [{ persistentVolumeName: 'a' }],
  VolumeAttributesClass: [{ parameters: { a: 'a' } }],
  RoleRef: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole' }],
  PolicyRule: [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }],
  expression: ['true', 'false'],
  ...each('matchAttribute distinctAttribute extendedResourceName signerName', ['example.com/a']),
};

const indexed = { completionMode: 'Indexed', completions: 3 };
const volume = (source: object) => ({ PodSpec: { volumes: [{ name: 'a', ...source }] } });
const handlers = each('exec httpGet tcpSocket grpc sleep', null);
const sources = each('hostPath local nfs csi', null);
const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions: [requirement(zone, 'a')] }] } };
const metric = (type: string) => ({
  MetricSpec: { type, ...each('object pods resource containerResource external', null) },
});

/** For a field that is valid only together with others: merge patches for the structs around it, by their types. */
export const prerequisites: Readonly<Record<string, Readonly<Record<string, object>>>> = {
  ...each('completionMode backoffLimitPerIndex successPolicy', { JobSpec: indexed }),
  ...each('maxFailedIndexes PodFailurePolicyRule.action', {
    JobSpec: { ...indexed, backoffLimitPerIndex: 1 },
  }),
  ...each('manualSelector JobSpec.selector', {
    JobSpec: { manualSelector: true, selector: { matchLabels: labels }, template: { metadata: { labels } } },
  }),
  ...each('strategy.type updateStrategy.type', each('strategy updateStrategy', { rollingUpdate: null })),
  'RollingUpdateDaemonSet.maxSurge': { RollingUpdateDaemonSet: { maxUnavailable: 0 } },
  ...each('minAvailable maxUnavailable', {
    PodDisruptionBudgetSpec: each('minAvailable maxUnavailable', null),
  }),
  ...each('exec httpGet tcpSocket grpc sleep', { Probe: handlers, LifecycleHandler: handlers }),
  ...each('volumeMounts fileKeyRef', volume({ emptyDir: {} })),
  volumeDevices: volume({ persistentVolumeClaim: { claimName: 'a' } }),
  serviceAccountToken: { PodSpec: { serviceAccountName: 'default' } },
  nonResourceURLs: { PolicyRule: each('apiGroups resources', null) },
  recursiveReadOnly: { VolumeMount: { readOnly: true } },
  resourceFieldRef: { DownwardAPIVolumeFile: { fieldRef: null } },
  restartPolicyRules: { Container: { restartPolicy: 'Never' } },
  ...each('lifecycle Probe', { initContainers: { restartPolicy: 'Always' } }),
  stopSignal: { PodSpec: { os: { name: 'linux' } } },
  localhostProfile: each('SeccompProfile AppArmorProfile', { type: 'Localhost' }),
  tolerationSeconds: { Toleration: { effect: 'NoExecute' } },
  ...each('hostPath nfs csi', { PersistentVolumeSpec: sources }),
  local: { PersistentVolumeSpec: { ...sources, nodeAffinity } },
  ...each(
    'nodePort externalTrafficPolicy loadBalancerClass loadBalancerSourceRanges allocateLoadBalancerNodePorts',
    {
      ServiceSpec: { type: 'LoadBalancer' },
    },
  ),
  healthCheckNodePort: { ServiceSpec: { type: 'LoadBalancer', externalTrafficPolicy: 'Local' } },
  'ServiceSpec.type': { ServiceSpec: { externalName: 'a' } },
  clusterIPs: { ServiceSpec: { clusterIP: 'None' } },
  ObjectMetricSource: metric('Object'),
  PodsMetricSource: metric('Pods'),
  ResourceMetricSource: metric('Resource'),
  ContainerResourceMetricSource: metric('ContainerResource'),
  ExternalMetricSource: metric('External'),
  averageUtilization: { MetricTarget: { type: 'Utilization', averageValue: null } },
  'MetricTarget.value': { MetricTarget: { type: 'Value', averageValue: null } },
};
