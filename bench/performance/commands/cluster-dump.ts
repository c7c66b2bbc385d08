import { RandomStream } from '../../scheduling/statistics/random-stream.ts';

const podsPerNode = 30;
const applicationsPerNamespace = 20;
const hostname = 'kubernetes.io/hostname';
const zone = 'topology.kubernetes.io/zone';

const startTime = '2026-01-01T00:00:00Z';
const status = {
  phase: 'Running',
  startTime,
  conditions: ['PodReadyToStartContainers', 'Initialized', 'Ready', 'ContainersReady', 'PodScheduled'].map(
    (type) => ({ type, status: 'True', lastTransitionTime: startTime }),
  ),
  containerStatuses: [
    { name: 'main', image: 'app', ready: true, state: { running: { startedAt: startTime } } },
  ],
};

/**
 * Returns a dump of nodes in three zones, each with a DaemonSet pod and 29 others, that request about 60% of the CPU.
 * An application has 10 replicas on average and a Service. Some have a budget, a priority, anti-affinity or spreading.
 */
export function generateClusterDump(nodeCount: number): string {
  const random = new RandomStream('cluster-dump');
  const items: object[] = [];
  const addPod = (
    kind: string,
    owner: { name: string; namespace: string },
    spec: object,
    node: number,
  ): void => {
    const ownerReferences = [{ kind, name: owner.name, controller: true }];
    const metadata = {
      ...owner,
      name: `${owner.name}-${node}`,
      labels: { app: owner.name },
      ownerReferences,
    };
    items.push({ kind: 'Pod', metadata, spec: { ...spec, nodeName: `node-${node}` }, status });
  };
  for (let node = 0; node < nodeCount; node++) {
    const name = `node-${node}`;
    const metadata = { name, labels: { [hostname]: name, [zone]: `zone-${node % 3}` } };
    items.push({
      kind: 'Node',
      metadata,
      status: { allocatable: { cpu: '22', memory: '64Gi', pods: '110' } },
    });
    addPod(
      'DaemonSet',
      { name: 'agent', namespace: 'kube-system' },
      { ...specOf(100, 200), priority: 2000 },
      node,
    );
  }
  for (let index = 0, left = (podsPerNode - 1) * nodeCount; left > 0; index++) {
    const metadata = {
      name: `app-${index}`,
      namespace: `team-${Math.floor(index / applicationsPerNamespace)}`,
    };
    const labels = { app: metadata.name };
    const selector = { matchLabels: labels };
    const replicas = Math.min(left, random.oneOf([1, 2, 3, 6, 12, 36]));
    const apart = [{ labelSelector: selector, topologyKey: hostname }];
    const spread = {
      labelSelector: selector,
      topologyKey: zone,
      maxSkew: 1,
      whenUnsatisfiable: 'DoNotSchedule',
    };
    const spec = {
      ...specOf(random.oneOf([100, 250, 500, 1000]), random.oneOf([256, 512, 1024, 2048])),
      ...(index % 5 === 0 && {
        affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: apart } },
      }),
      ...(index % 10 === 1 && { topologySpreadConstraints: [spread] }),
      ...(index % 7 === 0 && { priority: 1000 }),
    };
    items.push(
      {
        kind: 'ReplicaSet',
        metadata,
        spec: { replicas, selector, template: { metadata: { labels }, spec } },
      },
      { kind: 'Service', metadata, spec: { selector: labels } },
    );
    if (index % 3 === 0)
      items.push({ kind: 'PodDisruptionBudget', metadata, spec: { selector, maxUnavailable: '34%' } });
    for (let i = 0; i < replicas; i++) addPod('ReplicaSet', metadata, spec, left-- % nodeCount);
  }
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items }, null, 4);
}

/** Includes the fields that most real pods have, because reading them takes time and memory. */
function specOf(milliCpu: number, memoryMib: number): object {
  const requests = { cpu: `${milliCpu}m`, memory: `${memoryMib}Mi` };
  const env = Array.from({ length: 8 }, (_, i) => ({ name: `SETTING_${i}`, value: `value-${i}` }));
  const volumeMounts = [{ name: 'token', mountPath: '/var/run/secrets/kubernetes.io/serviceaccount' }];
  return {
    containers: [{ name: 'main', image: 'app', resources: { requests }, env, volumeMounts }],
    volumes: [{ name: 'token', projected: { sources: [{ serviceAccountToken: { path: 'token' } }] } }],
    tolerations: ['not-ready', 'unreachable'].map((state) => ({
      key: `node.kubernetes.io/${state}`,
      operator: 'Exists',
      effect: 'NoExecute',
      tolerationSeconds: 300,
    })),
  };
}
