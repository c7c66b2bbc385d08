import type { Node } from '../../../../src/api/types/node.ts';
import type { Pod, PodSpec } from '../../../../src/api/types/pod.ts';

/** A workload of kube-scheduler's benchmark (test/integration/scheduler_perf), under its upstream name. */
export interface PerfWorkload {
  readonly name: string;
  readonly nodeCount: number;
  readonly node: (index: number) => Node;
  /** The number of pods that are scheduled before the measurement starts. */
  readonly firstCount: number;
  readonly first: (index: number) => Pod;
  readonly podCount: number;
  readonly pod: (index: number) => Pod;
  /**
   * The throughput in pods per second below which kube-scheduler's CI fails, with a real API server and etcd.
   */
  readonly floor: number;
  /** Set if the workload evicts pods, which requires kubelets to terminate them. */
  readonly needsKubelets?: true;
  /** One node is added and removed after every this many pods. */
  readonly churnEvery?: number;
}

const zoneLabel = 'topology.kubernetes.io/zone';
const hostLabel = 'kubernetes.io/hostname';

function nodeIn(zones: readonly string[]): (index: number) => Node {
  return (index) => {
    const name = `node-${String(index).padStart(5, '0')}`;
    const labels = {
      [hostLabel]: name,
      ...(zones.length > 0 && { [zoneLabel]: zones[index % zones.length]! }),
    };
    return {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { ...metadata(name), labels },
      spec: {},
      status: { allocatable: { cpu: '4', memory: '32Gi', pods: '110' } },
    };
  };
}

interface PodTemplate {
  readonly name?: string;
  readonly color?: string;
  readonly namespace?: string;
  readonly spec?: Partial<PodSpec>;
  readonly requests?: Readonly<Record<string, string>>;
}

function podsOf({
  name = 'pod',
  color,
  namespace = 'default',
  spec,
  requests = { cpu: '100m', memory: '500Mi' },
}: PodTemplate) {
  return (index: number): Pod => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      ...metadata(`${name}-${index}`),
      namespace,
      ...(color !== undefined && { labels: { color } }),
    },
    spec: {
      containers: [{ name: 'pause', image: 'registry.k8s.io/pause:3.10', resources: { requests } }],
      ...spec,
    },
  });
}

function metadata(name: string): Node['metadata'] {
  return { name, uid: name, resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z' };
}

/** Returns an affinity term for the pods with a colour label, in both of the benchmark's namespaces. */
function term(color: string, topologyKey: string) {
  return { labelSelector: { matchLabels: { color } }, topologyKey, namespaces: ['sched-1', 'sched-0'] };
}

function spread(whenUnsatisfiable: 'DoNotSchedule' | 'ScheduleAnyway'): Partial<PodSpec> {
  const labelSelector = { matchLabels: { color: 'blue' } };
  return {
    topologySpreadConstraints: [{ maxSkew: 5, topologyKey: zoneLabel, whenUnsatisfiable, labelSelector }],
  };
}

const plain = podsOf({});
const moons = nodeIn(['moon-1', 'moon-2', 'moon-3']);
const base = {
  nodeCount: 5000,
  node: nodeIn([]),
  firstCount: 1000,
  first: podsOf({ name: 'first' }),
  podCount: 10_000,
  pod: plain,
};

export const perfWorkloads: readonly PerfWorkload[] = [
  { ...base, name: 'SchedulingBasic', floor: 270 },
  { ...base, name: 'SchedulingWithMixedChurn', firstCount: 0, churnEvery: 20, floor: 265 },
  {
    ...base,
    name: 'SchedulingNodeAffinity',
    node: nodeIn(['zone1']),
    firstCount: 5000,
    pod: podsOf({
      spec: {
        affinity: {
          nodeAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: {
              nodeSelectorTerms: [
                { matchExpressions: [{ key: zoneLabel, operator: 'In', values: ['zone1', 'zone2'] }] },
              ],
            },
          },
        },
      },
    }),
    floor: 220,
  },
  {
    ...base,
    name: 'SchedulingPodAntiAffinity',
    first: antiAffine('first', 'sched-0'),
    podCount: 2000,
    pod: antiAffine('pod', 'sched-1'),
    floor: 60,
  },
  {
    ...base,
    name: 'SchedulingPodAffinity',
    node: nodeIn(['zone1']),
    firstCount: 5000,
    first: affine('first', 'sched-0'),
    podCount: 5000,
    pod: affine('pod', 'sched-1'),
    floor: 35,
  },
  {
    ...base,
    name: 'SchedulingPreferredPodAffinity',
    firstCount: 5000,
    first: preferring('podAffinity', 'first', 'sched-0'),
    podCount: 5000,
    pod: preferring('podAffinity', 'pod', 'sched-1'),
    floor: 90,
  },
  {
    ...base,
    name: 'SchedulingPreferredPodAntiAffinity',
    firstCount: 5000,
    first: preferring('podAntiAffinity', 'first', 'sched-0'),
    podCount: 5000,
    pod: preferring('podAntiAffinity', 'pod', 'sched-1'),
    floor: 90,
  },
  {
    ...base,
    name: 'TopologySpreading',
    node: moons,
    firstCount: 5000,
    podCount: 5000,
    pod: podsOf({ color: 'blue', spec: spread('DoNotSchedule') }),
    floor: 85,
  },
  {
    ...base,
    name: 'PreferredTopologySpreading',
    node: moons,
    firstCount: 5000,
    podCount: 5000,
    pod: podsOf({ color: 'blue', spec: spread('ScheduleAnyway') }),
    floor: 125,
  },
  {
    ...base,
    name: 'Unschedulable',
    firstCount: 100,
    first: podsOf({ name: 'large', requests: { cpu: '9', memory: '500Mi' } }),
    floor: 140,
  },
  {
    ...base,
    name: 'PreemptionAsync',
    firstCount: 20_000,
    first: podsOf({ name: 'low', requests: { cpu: '900m', memory: '500Mi' } }),
    podCount: 5000,
    pod: podsOf({ requests: { cpu: '3', memory: '500Mi' }, spec: { priority: 10 } }),
    floor: 160,
    needsKubelets: true,
  },
  {
    ...base,
    name: 'SchedulingDaemonset',
    nodeCount: 15_000,
    firstCount: 0,
    podCount: 30_000,
    // The DaemonSet controller selects the node, and the scheduler only verifies that the pod fits.
    pod: (index) => podsOf({ spec: pinnedTo(nodeIn([])(index % 15_000).metadata.name) })(index),
    floor: 390,
  },
];

function antiAffine(name: string, namespace: string) {
  const affinity = {
    podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term('green', hostLabel)] },
  };
  return podsOf({ name, namespace, color: 'green', spec: { affinity } });
}

function affine(name: string, namespace: string) {
  const affinity = {
    podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term('blue', zoneLabel)] },
  };
  return podsOf({ name, namespace, color: 'blue', spec: { affinity } });
}

function preferring(kind: 'podAffinity' | 'podAntiAffinity', name: string, namespace: string) {
  const color = kind === 'podAffinity' ? 'red' : 'yellow';
  const preferred = [{ weight: 1, podAffinityTerm: term(color, hostLabel) }];
  const affinity = { [kind]: { preferredDuringSchedulingIgnoredDuringExecution: preferred } };
  return podsOf({ name, namespace, color, spec: { affinity } });
}

function pinnedTo(node: string): Partial<PodSpec> {
  const matchFields = [{ key: 'metadata.name', operator: 'In' as const, values: [node] }];
  return {
    affinity: {
      nodeAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchFields }] },
      },
    },
  };
}
