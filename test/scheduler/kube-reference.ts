import type { LabelSelector, SelectorRequirement } from '../../src/api/types/meta.ts';
import type { Node, NodeSelectorTerm, ResourceList, Taint } from '../../src/api/types/node.ts';
import type { Pod, PodAffinity, PodAffinityTerm, TopologySpreadConstraint } from '../../src/api/types/pod.ts';

/**
 * An independent implementation of kube-scheduler's default plugins, from the documented formulas. It works
 * directly on API objects and caches nothing. Integers are BigInt. It uses floating point only where
 * kube-scheduler does, because there the last bit affects how scores are truncated.
 */

type Labels = Readonly<Record<string, string>>;

export interface World {
  readonly nodes: readonly Node[];
  /** Pods with spec.nodeName set. */
  readonly placed: readonly Pod[];
  /** Labels by namespace. */
  readonly namespaces: Readonly<Record<string, Labels>>;
  readonly services: readonly { readonly namespace: string; readonly selector: Labels }[];
  readonly replicaSets: readonly {
    readonly namespace: string;
    readonly name: string;
    readonly selector: LabelSelector;
  }[];
}

export interface Oracle {
  /** Returns the reasons for rejecting the node, in any order. Empty if it is feasible. */
  readonly reasons?: (pod: Pod, node: Node, world: World) => string[];
  /** Returns the normalized score of each of `nodes`. */
  readonly scores?: (pod: Pod, nodes: readonly Node[], world: World) => number[];
}

// Resources.

const suffixes: Readonly<Record<string, bigint>> = {
  m: 1n,
  '': 1000n,
  k: 1_000_000n,
  Ki: 1_024_000n,
  Mi: 1_024_000n * 1024n,
  Gi: 1_024_000n * 1024n * 1024n,
};

/** Parses a quantity to thousandths. */
function milli(quantity: string): bigint {
  const [, digits = '', suffix = ''] = /^(\d+)(\w*)$/.exec(quantity)!;
  return BigInt(digits) * suffixes[suffix]!;
}

/** Returns CPU in millicores and other resources in whole units, rounded up. */
function amount(list: ResourceList | undefined, name: string): bigint | undefined {
  const quantity = list?.[name];
  if (quantity === undefined) return undefined;
  return name === 'cpu' ? milli(quantity) : (milli(quantity) + 999n) / 1000n;
}

/** Returns the pod's peak request, during each init container and afterwards. */
function request(pod: Pod, name: string, defaultRequest = 0n): bigint {
  const of = (container: { resources?: { requests?: ResourceList } }): bigint =>
    amount(container.resources?.requests, name) ?? defaultRequest;
  const { containers, initContainers = [] } = pod.spec;
  const sidecars = initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always');
  const phases = initContainers.map((running, i) =>
    [...initContainers.slice(0, i).filter((each) => sidecars.includes(each)), running].map(of),
  );
  phases.push([...containers, ...sidecars].map(of));
  const sums = phases.map((all) => all.reduce((sum, each) => sum + each, 0n));
  const most = sums.reduce((a, b) => (a > b ? a : b));
  const { resources, overhead } = pod.spec;
  return (amount(resources?.requests, name) ?? most) + (amount(overhead, name) ?? 0n);
}

const defaults: Readonly<Record<string, bigint>> = { cpu: 100n, memory: 200n * 1024n * 1024n };

function podsOn(node: Node, { placed }: World): Pod[] {
  return placed.filter(({ spec }) => spec.nodeName === node.metadata.name);
}

function requestedOn(node: Node, name: string, world: World, defaultRequest = 0n): bigint {
  // On a node, a pod with pod-level requests gets no defaults for a resource that it names anywhere.
  const usesPodLevelRequests = ({ spec }: Pod): boolean => {
    const lists = [spec, ...spec.containers, ...(spec.initContainers ?? [])].map(
      ({ resources }) => resources?.requests,
    );
    return (
      spec.resources !== undefined && [...lists, spec.overhead].some((list) => list?.[name] !== undefined)
    );
  };
  return podsOn(node, world).reduce(
    (sum, pod) => sum + request(pod, name, usesPodLevelRequests(pod) ? 0n : defaultRequest),
    0n,
  );
}

function capacity(node: Node, name: string): bigint {
  return amount(node.status?.allocatable, name) ?? 0n;
}

const resourceNames = ['cpu', 'memory', 'ephemeral-storage', 'example.com/gpu'];

function fitReasons(pod: Pod, node: Node, world: World): string[] {
  const missing = resourceNames.filter((name) => {
    const podRequest = request(pod, name);
    return podRequest > 0n && podRequest + requestedOn(node, name, world) > capacity(node, name);
  });
  const full = BigInt(podsOn(node, world).length) >= capacity(node, 'pods');
  return [...(full ? ['Too many pods'] : []), ...missing.map((name) => `Insufficient ${name}`)];
}

interface Weighted {
  readonly name: string;
  readonly weight: bigint;
}

const cpuAndMemory: readonly Weighted[] = [
  { name: 'cpu', weight: 1n },
  { name: 'memory', weight: 1n },
];

/** Returns [weight, requested with the pod, capacity] for each resource that is scored. */
function usage(
  pod: Pod,
  node: Node,
  world: World,
  resources: readonly Weighted[],
): [bigint, bigint, bigint][] {
  return resources
    .filter(({ name }) => !name.includes('/') || request(pod, name) > 0n)
    .map(({ name, weight }): [bigint, bigint, bigint] => {
      const defaultRequest = defaults[name] ?? 0n;
      return [
        weight,
        request({ ...pod, spec: { ...pod.spec, resources: {} } }, name, defaultRequest) +
          requestedOn(node, name, world, defaultRequest),
        capacity(node, name),
      ];
    })
    .filter(([, , has]) => has > 0n);
}

export type Strategy = 'LeastAllocated' | 'MostAllocated' | 'RequestedToCapacityRatio';

/** The ratio function goes from 0 at 0% through 10 at 50% to 2 at 100%. */
export const ratioShape = [
  { utilization: 0, score: 0 },
  { utilization: 50, score: 10 },
  { utilization: 100, score: 2 },
];

function fitScore(
  pod: Pod,
  node: Node,
  world: World,
  strategy: Strategy,
  resources: readonly Weighted[],
): number {
  const scored = usage(pod, node, world, resources).map(([weight, requested, has]): [bigint, bigint] => {
    const used = requested > has ? has : requested;
    if (strategy === 'LeastAllocated') return [weight, ((has - used) * 100n) / has];
    if (strategy === 'MostAllocated') return [weight, (used * 100n) / has];
    const percent = (used * 100n) / has;
    return [weight, percent <= 50n ? 2n * percent : 100n - (80n * (percent - 50n)) / 50n];
  });
  const counted = strategy === 'RequestedToCapacityRatio' ? scored.filter(([, score]) => score > 0n) : scored;
  const weights = counted.reduce((sum, [weight]) => sum + weight, 0n);
  const sum = counted.reduce((total, [weight, score]) => total + weight * score, 0n);
  if (weights === 0n) return 0;
  return strategy === 'RequestedToCapacityRatio'
    ? Number((2n * sum + weights) / (2n * weights))
    : Number(sum / weights);
}

function balancedScore(pod: Pod, node: Node, world: World, resources: readonly Weighted[]): number {
  if (resources.every(({ name }) => request(pod, name) === 0n)) return 0;
  const evenness = (extra: (name: string) => bigint): number => {
    const shares = resources
      .filter(({ name }) => capacity(node, name) > 0n && (!name.includes('/') || request(pod, name) > 0n))
      .map(({ name }) =>
        Math.min(1, Number(requestedOn(node, name, world) + extra(name)) / Number(capacity(node, name))),
      );
    if (shares.length < 2) return 100;
    if (shares.length === 2) return Math.floor((1 - Math.abs((shares[0]! - shares[1]!) / 2)) * 100);
    const mean = shares.reduce((sum, share) => sum + share, 0) / shares.length;
    const variance = shares.reduce((sum, share) => sum + (share - mean) * (share - mean), 0) / shares.length;
    return Math.floor((1 - Math.sqrt(variance)) * 100);
  };
  return 50 + Math.floor((50 + evenness((name) => request(pod, name)) - evenness(() => 0n)) / 2);
}

// Labels, selectors, taints.

function matchesRequirement({ key, operator, values = [] }: SelectorRequirement, labels: Labels): boolean {
  const value = Object.entries(labels).find(([name]) => name === key)?.[1];
  if (operator === 'Exists') return value !== undefined;
  if (operator === 'DoesNotExist') return value === undefined;
  if (operator === 'In') return value !== undefined && values.includes(value);
  if (operator === 'NotIn') return value === undefined || !values.includes(value);
  const bound = Number(values[0]);
  return value !== undefined && (operator === 'Gt' ? Number(value) > bound : Number(value) < bound);
}

function selects(selector: LabelSelector | undefined, labels: Labels = {}): boolean {
  if (selector === undefined) return false;
  const pairs = Object.entries(selector.matchLabels ?? {});
  return (
    pairs.every(([key, value]) => matchesRequirement({ key, operator: 'In', values: [value] }, labels)) &&
    (selector.matchExpressions ?? []).every((each) => matchesRequirement(each, labels))
  );
}

function isMatched(term: NodeSelectorTerm, { metadata }: Node): boolean {
  const { matchExpressions = [], matchFields = [] } = term;
  return (
    matchExpressions.length + matchFields.length > 0 &&
    matchExpressions.every((each) => matchesRequirement(each, metadata.labels ?? {})) &&
    matchFields.every((each) => matchesRequirement(each, { 'metadata.name': metadata.name }))
  );
}

function matchesNodeAffinity({ spec }: Pod, node: Node): boolean {
  const terms =
    spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  return (
    selects({ matchLabels: spec.nodeSelector ?? {} }, node.metadata.labels) &&
    (terms === undefined || terms.some((term) => isMatched(term, node)))
  );
}

function untolerated({ spec }: Pod, taints: readonly Taint[]): Taint[] {
  return taints.filter(
    (taint) =>
      !(spec.tolerations ?? []).some(
        ({ key, operator = 'Equal', value = '', effect }) =>
          (key === undefined ? operator === 'Exists' : key === taint.key) &&
          (effect === undefined || effect === taint.effect) &&
          (operator === 'Exists' || value === (taint.value ?? '')),
      ),
  );
}

const isHard = ({ effect }: Taint): boolean => effect !== 'PreferNoSchedule';

/** DefaultNormalizeScore. */
function scaled(scores: readonly number[]): number[] {
  const max = Math.max(0, ...scores);
  return scores.map((score) => (max === 0 ? 0 : Number((BigInt(score) * 100n) / BigInt(max))));
}

// Inter-pod affinity.

const namespaceOf = ({ metadata }: Pod): string => metadata.namespace ?? '';

/** Reports whether a term of `owner` matches `other`. */
function matchesTerm(term: PodAffinityTerm, owner: Pod, other: Pod, world: World): boolean {
  const { namespaces = [], namespaceSelector, labelSelector } = term;
  const own = owner.metadata.labels ?? {};
  const inNamespace =
    namespaces.length === 0 && namespaceSelector === undefined
      ? namespaceOf(other) === namespaceOf(owner)
      : namespaces.includes(namespaceOf(other)) ||
        selects(namespaceSelector, world.namespaces[namespaceOf(other)]);
  const theirs = other.metadata.labels ?? {};
  return (
    inNamespace &&
    selects(labelSelector, theirs) &&
    (term.matchLabelKeys ?? []).every((key) => own[key] === undefined || theirs[key] === own[key]) &&
    (term.mismatchLabelKeys ?? []).every((key) => own[key] === undefined || theirs[key] !== own[key])
  );
}

const required = (affinity: PodAffinity | undefined): readonly PodAffinityTerm[] =>
  affinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];

/** Returns the placed pods in the same topology domain as `node`. */
function podsNear(node: Node, key: string, { nodes, placed }: World): Pod[] {
  const value = node.metadata.labels?.[key];
  if (value === undefined) return [];
  return placed.filter(({ spec }) =>
    nodes.some(({ metadata }) => metadata.name === spec.nodeName && metadata.labels?.[key] === value),
  );
}

function affinityReasons(pod: Pod, node: Node, world: World): string[] {
  const affinityTerms = required(pod.spec.affinity?.podAffinity);
  const matchesAll = (other: Pod): boolean =>
    affinityTerms.every((term) => matchesTerm(term, pod, other, world));
  const hasLabels = affinityTerms.every(
    ({ topologyKey }) => node.metadata.labels?.[topologyKey] !== undefined,
  );
  const isNear = affinityTerms.every(({ topologyKey }) =>
    podsNear(node, topologyKey, world).some(matchesAll),
  );
  const isFirst =
    matchesAll(pod) &&
    !world.nodes.some((each) =>
      affinityTerms.some(({ topologyKey }) => podsNear(each, topologyKey, world).some(matchesAll)),
    );
  if (affinityTerms.length > 0 && !(hasLabels && (isNear || isFirst))) {
    return ["node(s) didn't match pod affinity rules"];
  }
  const violatesAntiAffinity = required(pod.spec.affinity?.podAntiAffinity).some((term) =>
    podsNear(node, term.topologyKey, world).some((other) => matchesTerm(term, pod, other, world)),
  );
  if (violatesAntiAffinity) return ["node(s) didn't match pod anti-affinity rules"];
  const isRejected = world.placed.some((other) =>
    required(other.spec.affinity?.podAntiAffinity).some(
      (term) =>
        matchesTerm(term, other, pod, world) && podsNear(node, term.topologyKey, world).includes(other),
    ),
  );
  return isRejected ? ["node(s) didn't satisfy existing pods anti-affinity rules"] : [];
}

function affinityScores(pod: Pod, nodes: readonly Node[], world: World, hardWeight: number): number[] {
  const preferred = ({ spec }: Pod): { weight: number; term: PodAffinityTerm }[] => [
    ...(spec.affinity?.podAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map(
      ({ weight, podAffinityTerm }) => ({ weight, term: podAffinityTerm }),
    ),
    ...(spec.affinity?.podAntiAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map(
      ({ weight, podAffinityTerm }) => ({ weight: -weight, term: podAffinityTerm }),
    ),
  ];
  const raw = nodes.map((node) => {
    let sum = 0;
    for (const { weight, term } of preferred(pod)) {
      const near = podsNear(node, term.topologyKey, world);
      sum += weight * near.filter((other) => matchesTerm(term, pod, other, world)).length;
    }
    for (const other of world.placed) {
      const theirs = [
        ...preferred(other),
        ...required(other.spec.affinity?.podAffinity).map((term) => ({ weight: hardWeight, term })),
      ];
      for (const { weight, term } of theirs) {
        const isNear = podsNear(node, term.topologyKey, world).includes(other);
        if (isNear && matchesTerm(term, other, pod, world)) sum += weight;
      }
    }
    return sum;
  });
  const min = Math.min(...raw);
  const range = Math.max(...raw) - min;
  return raw.map((score) => (range === 0 ? 0 : Math.floor(100 * ((score - min) / range))));
}

// Topology spread.

const hostname = 'kubernetes.io/hostname';

function matchingPods(pod: Pod, constraint: TopologySpreadConstraint, pods: readonly Pod[]): Pod[] {
  const own = pod.metadata.labels ?? {};
  const hasKeys = (constraint.matchLabelKeys ?? []).some((key) => key in own);
  if (!hasKeys && Object.keys(constraint.labelSelector ?? {}).length === 0) return [];
  return pods.filter(
    ({ metadata }) =>
      metadata.deletionTimestamp === undefined &&
      metadata.namespace === pod.metadata.namespace &&
      selects(constraint.labelSelector, metadata.labels) &&
      (constraint.matchLabelKeys ?? []).every(
        (key) => own[key] === undefined || metadata.labels?.[key] === own[key],
      ),
  );
}

function isIncluded(pod: Pod, node: Node, constraint: TopologySpreadConstraint): boolean {
  return (
    (constraint.nodeAffinityPolicy === 'Ignore' || matchesNodeAffinity(pod, node)) &&
    (constraint.nodeTaintsPolicy !== 'Honor' ||
      !untolerated(pod, node.spec.taints ?? []).some((taint) => isHard(taint)))
  );
}

const hasAll = (node: Node, constraints: readonly TopologySpreadConstraint[]): boolean =>
  constraints.every(({ topologyKey }) => node.metadata.labels?.[topologyKey] !== undefined);

/** Counts the pods that match a constraint, by topology value, over the eligible nodes. */
function spread(
  pod: Pod,
  constraint: TopologySpreadConstraint,
  needed: readonly TopologySpreadConstraint[],
  world: World,
): Map<string, number> {
  const counts = new Map<string, number>();
  for (const node of world.nodes) {
    const value = node.metadata.labels?.[constraint.topologyKey];
    if (value === undefined || !hasAll(node, needed) || !isIncluded(pod, node, constraint)) continue;
    const here = matchingPods(pod, constraint, podsOn(node, world)).length;
    counts.set(value, (counts.get(value) ?? 0) + here);
  }
  return counts;
}

/** Returns the selector derived from a pod's Services and ReplicaSet. */
function defaultSelector({ metadata }: Pod, world: World): LabelSelector | undefined {
  const services = world.services
    .filter(
      ({ namespace, selector }) =>
        namespace === metadata.namespace && selects({ matchLabels: selector }, metadata.labels),
    )
    .map(({ selector }) => ({ matchLabels: selector }));
  const owner = metadata.ownerReferences?.[0];
  const owners = world.replicaSets
    .filter(({ namespace, name }) => namespace === metadata.namespace && name === owner?.name)
    .map(({ selector }) => selector);
  const all = [...services, ...owners];
  const matchExpressions = all.flatMap(({ matchLabels = {}, matchExpressions: more = [] }: LabelSelector) => [
    ...Object.entries(matchLabels).map(([key, value]) => ({ key, operator: 'In' as const, values: [value] })),
    ...more,
  ]);
  return matchExpressions.length === 0 ? undefined : { matchExpressions };
}

function constraintsOf(
  pod: Pod,
  world: World,
  defaultConstraints: readonly TopologySpreadConstraint[],
  action: TopologySpreadConstraint['whenUnsatisfiable'],
): TopologySpreadConstraint[] {
  const own = pod.spec.topologySpreadConstraints ?? [];
  const labelSelector = defaultSelector(pod, world);
  const all =
    own.length > 0
      ? own
      : labelSelector === undefined
        ? []
        : defaultConstraints.map((each) => ({ ...each, labelSelector }));
  return all.filter(({ whenUnsatisfiable }) => whenUnsatisfiable === action);
}

const systemDefaults: readonly TopologySpreadConstraint[] = [
  { topologyKey: hostname, maxSkew: 3, whenUnsatisfiable: 'ScheduleAnyway' },
  { topologyKey: 'topology.kubernetes.io/zone', maxSkew: 5, whenUnsatisfiable: 'ScheduleAnyway' },
];

function spreadReasons(
  pod: Pod,
  node: Node,
  world: World,
  defaultConstraints: readonly TopologySpreadConstraint[],
): string[] {
  const constraints = constraintsOf(pod, world, defaultConstraints, 'DoNotSchedule');
  for (const constraint of constraints) {
    const value = node.metadata.labels?.[constraint.topologyKey];
    if (value === undefined) {
      return ["node(s) didn't match pod topology spread constraints (missing required label)"];
    }
    const counts = spread(pod, constraint, constraints, world);
    const fewest = counts.size < (constraint.minDomains ?? 1) ? 0 : Math.min(...counts.values());
    const self = matchingPods(pod, constraint, [pod]).length;
    if ((counts.get(value) ?? 0) + self - fewest > constraint.maxSkew) {
      return ["node(s) didn't match pod topology spread constraints"];
    }
  }
  return [];
}

function spreadScores(
  pod: Pod,
  nodes: readonly Node[],
  world: World,
  defaultConstraints: readonly TopologySpreadConstraint[],
): number[] {
  const constraints = constraintsOf(pod, world, defaultConstraints, 'ScheduleAnyway');
  if (constraints.length === 0) return nodes.map(() => 0);
  const isOwn = (pod.spec.topologySpreadConstraints ?? []).length > 0;
  const needed = isOwn || defaultConstraints !== systemDefaults ? constraints : [];
  const scored = nodes.filter((node) => hasAll(node, needed));
  const raw = new Map<Node, number>();
  for (const node of scored) {
    let sum = 0;
    for (const constraint of constraints) {
      const { topologyKey, maxSkew } = constraint;
      const value = node.metadata.labels?.[topologyKey];
      if (value === undefined) continue;
      const isHostname = topologyKey === hostname;
      const domains = isHostname
        ? scored.length
        : new Set(scored.map(({ metadata }) => metadata.labels?.[topologyKey])).size;
      const count = isHostname
        ? matchingPods(pod, constraint, podsOn(node, world)).length
        : (spread(pod, constraint, needed, world).get(value) ?? 0);
      sum += count * Math.log(domains + 2) + (maxSkew - 1);
    }
    raw.set(node, Math.round(sum));
  }
  const max = Math.max(0, ...raw.values());
  const min = Math.min(...raw.values());
  return nodes.map((node) => {
    const score = raw.get(node);
    if (score === undefined) return 0;
    return max === 0 ? 100 : Number((100n * BigInt(max + min - score)) / BigInt(max));
  });
}

// Images.

function imageScore(pod: Pod, node: Node, { nodes }: World): number {
  const mib = 1024n * 1024n;
  const sizeOn = ({ status }: Node, image: string): number | undefined =>
    status?.images?.find(({ names = [] }) => names.includes(image))?.sizeBytes;
  const containers = [...(pod.spec.initContainers ?? []), ...pod.spec.containers];
  let sum = 0n;
  for (const { image } of containers) {
    const name = /:[^/]*$/.test(image) ? image : `${image}:latest`;
    const size = sizeOn(node, name);
    const spreadOver = nodes.filter((each) => sizeOn(each, name) !== undefined).length / nodes.length;
    if (size !== undefined) sum += BigInt(Math.floor(size * spreadOver));
  }
  const min = 23n * mib;
  const max = 1000n * mib * BigInt(containers.length);
  const clamped = sum < min ? min : sum > max ? max : sum;
  return Number((100n * (clamped - min)) / (max - min));
}

/** Returns all plugins by name. The options mean the same as in a KubeSchedulerConfiguration. */
export function oracles({
  strategy = 'LeastAllocated',
  resources = cpuAndMemory,
  hardPodAffinityWeight = 1,
  defaultConstraints = systemDefaults,
}: {
  readonly strategy?: Strategy;
  readonly resources?: readonly Weighted[];
  readonly hardPodAffinityWeight?: number;
  readonly defaultConstraints?: readonly TopologySpreadConstraint[];
} = {}): Readonly<Record<string, Oracle>> {
  return {
    NodeUnschedulable: {
      reasons: (pod, { spec }) =>
        spec.unschedulable === true &&
        untolerated(pod, [{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }]).length > 0
          ? ['node(s) were unschedulable']
          : [],
    },
    NodeName: {
      reasons: ({ spec }, { metadata }) =>
        spec.nodeName === undefined || spec.nodeName === metadata.name
          ? []
          : ["node(s) didn't match the requested node name"],
    },
    TaintToleration: {
      reasons: (pod, { spec }) =>
        untolerated(pod, spec.taints ?? []).some((taint) => isHard(taint))
          ? ['node(s) had untolerated taint(s)']
          : [],
      scores: (pod, nodes) =>
        scaled(
          nodes.map(
            ({ spec }) => untolerated(pod, spec.taints ?? []).filter((taint) => !isHard(taint)).length,
          ),
        ).map((score) => 100 - score),
    },
    NodeAffinity: {
      reasons: (pod, node) =>
        matchesNodeAffinity(pod, node) ? [] : ["node(s) didn't match Pod's node affinity/selector"],
      scores: ({ spec }, nodes) =>
        scaled(
          nodes.map((node) =>
            (spec.affinity?.nodeAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [])
              .filter(({ preference }) => isMatched(preference, node))
              .reduce((sum, { weight }) => sum + weight, 0),
          ),
        ),
    },
    NodePorts: {
      reasons: (pod, node, world) => {
        const ports = ({ spec }: Pod): string[] =>
          [
            ...spec.containers,
            ...(spec.initContainers ?? []).filter((each) => each.restartPolicy === 'Always'),
          ]
            .flatMap(({ ports: all = [] }) => all)
            .filter(({ hostPort }) => hostPort !== undefined)
            .map(({ hostPort, protocol = 'TCP', hostIP = '0.0.0.0' }) => `${hostPort}/${protocol}/${hostIP}`);
        const any = (port: string): string => port.replace(/[^/]*$/, '0.0.0.0');
        const used = podsOn(node, world).flatMap(ports);
        const isTaken = ports(pod).some(
          (port) =>
            used.includes(port) ||
            used.includes(any(port)) ||
            (port === any(port) && used.some((each) => any(each) === port)),
        );
        return isTaken ? ["node(s) didn't have free ports for the requested pod ports"] : [];
      },
    },
    NodeResourcesFit: {
      reasons: fitReasons,
      scores: (pod, nodes, world) => nodes.map((node) => fitScore(pod, node, world, strategy, resources)),
    },
    PodTopologySpread: {
      reasons: (pod, node, world) => spreadReasons(pod, node, world, defaultConstraints),
      scores: (pod, nodes, world) => spreadScores(pod, nodes, world, defaultConstraints),
    },
    InterPodAffinity: {
      reasons: affinityReasons,
      scores: (pod, nodes, world) => affinityScores(pod, nodes, world, hardPodAffinityWeight),
    },
    NodeResourcesBalancedAllocation: {
      scores: (pod, nodes, world) => nodes.map((node) => balancedScore(pod, node, world, resources)),
    },
    ImageLocality: {
      scores: (pod, nodes, world) => nodes.map((node) => imageScore(pod, node, world)),
    },
  };
}
