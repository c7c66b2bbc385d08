// Prints the dump of a made-up web shop, as `kubectl get -o json` would: nine nodes in three zones.
// With --priority, the database can preempt the other pods.

const namespace = 'shop';
const zoneLabel = 'topology.kubernetes.io/zone';
const nodes = ['a1', 'a2', 'a3', 'b1', 'b2', 'b3', 'c1', 'c2', 'c3'];
const workloads = [
  { kind: 'DaemonSet', name: 'logs', cpu: '200m', memory: '512Mi', on: nodes },
  { kind: 'Deployment', name: 'web', cpu: '1', memory: '2Gi', on: nodes, budget: { minAvailable: 5 } },
  { kind: 'Deployment', name: 'api', cpu: '1500m', memory: '4Gi', on: ['a1', 'a2', 'b1', 'b2', 'c1', 'c2'] },
  { kind: 'Deployment', name: 'cart', cpu: '500m', memory: '2Gi', on: ['a3', 'b3', 'c3'] },
  {
    kind: 'Deployment',
    name: 'payments',
    cpu: '1',
    memory: '2Gi',
    on: ['a2', 'b2'],
    budget: { minAvailable: 2 },
  },
  {
    kind: 'StatefulSet',
    name: 'db',
    cpu: '3',
    memory: '16Gi',
    on: ['a1', 'b1', 'c1'],
    budget: { minAvailable: 2 },
  },
];

const items = [];

function add(apiVersion, kind, metadata, fields) {
  items.push({ apiVersion, kind, metadata: { ...metadata, uid: `${kind}-${metadata.name}` }, ...fields });
}

/** Adds a claim that is bound to a disk in a zone, and returns the pod's volume. */
function addDisk(name, zone, claimSpec) {
  const matchExpressions = [{ key: zoneLabel, operator: 'In', values: [zone] }];
  const spec = {
    capacity: claimSpec.resources.requests,
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
  };
  add(
    'v1',
    'PersistentVolume',
    { name, annotations: { 'pv.kubernetes.io/provisioned-by': 'disks' } },
    { spec },
  );
  add('v1', 'PersistentVolumeClaim', { name, namespace }, { spec: { ...claimSpec, volumeName: name } });
  return { name: 'data', persistentVolumeClaim: { claimName: name } };
}

function addWorkload({ kind, name, cpu, memory, on, budget }) {
  const metadata = { name, namespace };
  const labels = { app: name };
  const selector = { matchLabels: labels };
  const containers = [{ name, image: `shop/${name}:1`, resources: { requests: { cpu, memory } } }];
  const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '100Gi' } } };
  const spec = {
    selector,
    template: { metadata: { labels }, spec: { containers } },
    ...(kind !== 'DaemonSet' && { replicas: on.length }),
    ...(kind === 'StatefulSet' && {
      volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claimSpec }],
    }),
  };
  add('apps/v1', kind, metadata, { spec });
  if (kind !== 'DaemonSet')
    add('v1', 'Service', metadata, { spec: { selector: labels, ports: [{ port: 80 }] } });
  if (budget) add('policy/v1', 'PodDisruptionBudget', metadata, { spec: { selector, ...budget } });

  const hash = '5d8f';
  const owner = kind === 'Deployment' ? { kind: 'ReplicaSet', name: `${name}-${hash}` } : { kind, name };
  for (const [i, nodeName] of on.entries()) {
    const pod = {
      name: `${owner.name}-${i}`,
      namespace,
      labels: { ...labels, ...(kind === 'Deployment' && { 'pod-template-hash': hash }) },
      ownerReferences: [{ apiVersion: 'apps/v1', ...owner, controller: true }],
    };
    const volumes = kind === 'StatefulSet' ? [addDisk(`data-${pod.name}`, nodeName[0], claimSpec)] : [];
    const priority = name === 'db' && process.argv.includes('--priority') ? 1000 : undefined;
    add('v1', 'Pod', pod, {
      spec: { nodeName, containers, volumes, priority },
      status: { phase: 'Running' },
    });
  }
}

for (const name of nodes) {
  const labels = { 'kubernetes.io/hostname': name, [zoneLabel]: name[0] };
  add(
    'v1',
    'Node',
    { name, labels },
    { status: { allocatable: { cpu: '7900m', memory: '30Gi', pods: '110' } } },
  );
}
for (const workload of workloads) addWorkload(workload);
console.log(JSON.stringify({ apiVersion: 'v1', kind: 'List', items }, null, 2));
