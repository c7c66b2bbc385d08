/**
 * Kubernetes' required scheduling constraints. They share no code with the scheduler, so that a bug there cannot
 * hide itself. Each function returns why a placement is not allowed, or undefined if it is.
 */

import { mustParseQuantity } from '../../../../src/api/formats/quantity.ts';
import { isNodeSuspect } from '../../../../src/api/nodes/node-state.ts';
import type { LabelSelector, SelectorRequirement } from '../../../../src/api/types/meta.ts';
import type {
  Node,
  NodeSelectorTerm,
  ResourceList,
  Taint,
  Toleration,
} from '../../../../src/api/types/node.ts';
import type {
  Pod,
  PodAffinity,
  PodAffinityTerm,
  PodSpec,
  TopologySpreadConstraint,
} from '../../../../src/api/types/pod.ts';
import type { PersistentVolume } from '../../../../src/api/types/storage.ts';

type Labels = Readonly<Record<string, string>>;

/** A pod that occupies a node. */
export interface Placed {
  readonly pod: Pod;
  readonly node: string;
}

/** What a scheduler knew about other pods. With exact knowledge, the three lists are equal. */
export interface Neighbours {
  readonly nodes: ReadonlyMap<string, Node>;
  /** The pods that it certainly counted, either for this decision or against it. */
  readonly certain: readonly Placed[];
  /** Those of `certain` that it placed before this decision. */
  readonly earlier: readonly Placed[];
  /** The pods that it may have counted. A pod can appear more than once. */
  possible(): readonly Placed[];
  /** Set under a queue policy, which checks the skew when it places a job, long before it binds the pods. */
  readonly ignoresSkew?: boolean;
  /** Returns undefined if the scheduler may have seen other labels. */
  namespaceLabels(namespace: string): Labels | undefined;
}

/** Reports whether a selector matches. An absent selector matches nothing. */
export function selects(selector: LabelSelector | undefined, labels: Labels = {}): boolean {
  if (selector === undefined) return false;
  const { matchLabels = {}, matchExpressions = [] } = selector;
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every((requirement) => satisfies(requirement, labels))
  );
}

function satisfies({ key, operator, values = [] }: SelectorRequirement, labels: Labels): boolean {
  const value = Object.hasOwn(labels, key) ? labels[key] : undefined;
  switch (operator) {
    case 'Exists':
      return value !== undefined;
    case 'DoesNotExist':
      return value === undefined;
    case 'In':
      return value !== undefined && values.includes(value);
    case 'NotIn':
      return value === undefined || !values.includes(value);
    case 'Gt':
    case 'Lt': {
      const difference = /^-?\d+$/.test(value ?? '') ? Number(value) - Number(values[0]) : 0;
      return operator === 'Gt' ? difference > 0 : difference < 0;
    }
  }
}

function matchesAnyTerm(terms: readonly NodeSelectorTerm[] | undefined, { metadata }: Node): boolean {
  const matches = ({ matchExpressions = [], matchFields = [] }: NodeSelectorTerm): boolean =>
    matchExpressions.length + matchFields.length > 0 &&
    selects({ matchExpressions }, metadata.labels) &&
    selects({ matchExpressions: matchFields }, { 'metadata.name': metadata.name });
  return terms?.some(matches) ?? true;
}

export function nodeAffinityProblem(
  { nodeSelector = {}, affinity }: PodSpec,
  node: Node,
): string | undefined {
  for (const [key, value] of Object.entries(nodeSelector))
    if (node.metadata.labels?.[key] !== value)
      return `the node lacks the label ${key}=${value} of its nodeSelector`;
  const required = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return matchesAnyTerm(required?.nodeSelectorTerms, node)
    ? undefined
    : 'the node matches no term of its required node affinity';
}

export function volumeProblem({ metadata, spec }: PersistentVolume, node: Node): string | undefined {
  return matchesAnyTerm(spec.nodeAffinity?.required?.nodeSelectorTerms, node)
    ? undefined
    : `the node does not match the node affinity of its volume ${metadata.name}`;
}

export function zoneProblem({ metadata }: PersistentVolume, { metadata: { labels = {} } }: Node) {
  const topology = /^(?:topology|failure-domain\.beta)(\.kubernetes\.io\/(?:zone|region))$/;
  const isOutside = ([key, values]: [string, string]): boolean =>
    topology.test(key) &&
    !values.split('__').includes(labels[key] ?? labels[key.replace(topology, 'topology$1')] ?? '');
  return Object.keys(labels).some((key) => topology.test(key)) &&
    Object.entries(metadata.labels ?? {}).some(isOutside)
    ? `the node is outside the zones of its volume ${metadata.name}`
    : undefined;
}

/** Returns the tolerations that match a taint. */
export function tolerationsOf(taint: Taint, tolerations: readonly Toleration[] = []): readonly Toleration[] {
  return tolerations.filter(
    ({ key = '', operator, value = '', effect = '' }) =>
      (effect === '' || effect === taint.effect) &&
      (operator === 'Exists'
        ? key === '' || key === taint.key
        : key === taint.key && value === (taint.value ?? '')),
  );
}

export function taintProblem({ tolerations }: PodSpec, taints: readonly Taint[] = []): string | undefined {
  const taint = taints.find(
    (one) => one.effect !== 'PreferNoSchedule' && tolerationsOf(one, tolerations).length === 0,
  );
  return taint && `it does not tolerate the taint ${taint.key}:${taint.effect}`;
}

const cordonTaint: Taint = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' };

/** Checks the constraints that depend only on the node. */
export function nodeProblem({ spec }: Pod, node: Node): string | undefined {
  if (node.spec.unschedulable === true && taintProblem(spec, [cordonTaint]) !== undefined)
    return 'the node is cordoned';
  if (isNodeSuspect(node)) return 'the node is suspect';
  return taintProblem(spec, node.spec.taints) ?? nodeAffinityProblem(spec, node);
}

/** Why a placement is not allowed, and the other pod that forbids it, if there is a single one. */
export interface Conflict {
  readonly problem: string;
  readonly other?: Pod;
}

export function hostPortConflict(pod: Pod, node: string, others: readonly Placed[]): Conflict | undefined {
  for (const wanted of hostPortsOf(pod)) {
    const collides = ({ port, ip }: HostPort): boolean =>
      port === wanted.port && (ip === wanted.ip || ip === anyAddress || wanted.ip === anyAddress);
    const other = others.find((one) => one.node === node && hostPortsOf(one.pod).some(collides))?.pod;
    if (other !== undefined)
      return { problem: `${nameOf(other)} already uses host port ${wanted.port}`, other };
  }
  return undefined;
}

interface HostPort {
  /** The number and the protocol. */
  readonly port: string;
  readonly ip: string;
}

const anyAddress = '0.0.0.0';

function hostPortsOf({ spec }: Pod): readonly HostPort[] {
  const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always');
  return [...spec.containers, ...sidecars]
    .flatMap(({ ports = [] }) => ports)
    .filter(({ hostPort = 0 }) => hostPort > 0)
    .map(({ hostPort, hostIP = '', protocol = 'TCP' }) => ({
      port: `${hostPort}/${protocol}`,
      ip: hostIP || anyAddress,
    }));
}

/** Checks pod affinity, anti-affinity in both directions, and topology spread. */
export function topologyConflict(pod: Pod, node: Node, neighbours: Neighbours): Conflict | undefined {
  const conflict = antiAffinityConflict(pod, node, neighbours);
  if (conflict !== undefined) return conflict;
  const problem = affinityProblem(pod, node, neighbours) ?? spreadProblem(pod, node, neighbours);
  return problem === undefined ? undefined : { problem };
}

function requiredTerms(affinity: PodAffinity | undefined): readonly PodAffinityTerm[] {
  return affinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
}

/**
 * Reports whether a term of `owner` selects `other`, or returns undefined if that depends on unknown namespace
 * labels. The API server has already merged `matchLabelKeys` into the selector.
 */
function termSelects(
  term: PodAffinityTerm,
  owner: Pod,
  other: Pod,
  neighbours: Neighbours,
): boolean | undefined {
  const { labelSelector, namespaces = [], namespaceSelector } = term;
  const { namespace = '', labels } = other.metadata;
  if (!selects(labelSelector, labels)) return false;
  if (namespaces.includes(namespace)) return true;
  if (namespaceSelector === undefined)
    return namespaces.length === 0 && namespace === owner.metadata.namespace;
  const namespaceLabels = neighbours.namespaceLabels(namespace);
  return namespaceLabels && selects(namespaceSelector, namespaceLabels);
}

function domainOf(node: Node | undefined, key: string): string | undefined {
  return node?.metadata.labels?.[key];
}

function antiAffinityConflict(pod: Pod, node: Node, neighbours: Neighbours): Conflict | undefined {
  const own = requiredTerms(pod.spec.affinity?.podAntiAffinity);
  for (const { pod: other, node: otherNode } of neighbours.certain) {
    const theirs = requiredTerms(other.spec.affinity?.podAntiAffinity);
    if (own.length + theirs.length === 0) continue;
    const isNear = ({ topologyKey }: PodAffinityTerm): boolean =>
      domainOf(node, topologyKey) !== undefined &&
      domainOf(node, topologyKey) === domainOf(neighbours.nodes.get(otherNode), topologyKey);
    const term =
      own.find((one) => isNear(one) && termSelects(one, pod, other, neighbours) === true) ??
      theirs.find((one) => isNear(one) && termSelects(one, other, pod, neighbours) === true);
    if (term === undefined) continue;
    const domain = `${term.topologyKey}=${domainOf(node, term.topologyKey)}`;
    return { problem: `required anti-affinity forbids it to share ${domain} with ${nameOf(other)}`, other };
  }
  return undefined;
}

function affinityProblem(pod: Pod, node: Node, neighbours: Neighbours): string | undefined {
  const terms = requiredTerms(pod.spec.affinity?.podAffinity);
  if (terms.length === 0) return undefined;
  const missing = terms.find(({ topologyKey }) => domainOf(node, topologyKey) === undefined);
  if (missing !== undefined)
    return `the node lacks the label ${missing.topologyKey} of its required pod affinity`;
  const mayMatch = (other: Pod): boolean =>
    terms.every((term) => termSelects(term, pod, other, neighbours) !== false);
  const partners = neighbours.possible().filter((one) => mayMatch(one.pod));
  const unmet = terms.find(
    ({ topologyKey: key }) =>
      !partners.some((one) => domainOf(neighbours.nodes.get(one.node), key) === domainOf(node, key)),
  );
  if (unmet === undefined) return undefined;
  // The first pod of a group with affinity to itself may go anywhere.
  const isPartner = (one: Placed): boolean =>
    terms.every((term) => termSelects(term, pod, one.pod, neighbours) === true) &&
    terms.some(({ topologyKey }) => domainOf(neighbours.nodes.get(one.node), topologyKey) !== undefined);
  if (mayMatch(pod) && !neighbours.earlier.some(isPartner)) return undefined;
  return `no pod in ${unmet.topologyKey}=${domainOf(node, unmet.topologyKey)} matches its required pod affinity`;
}

function spreadProblem(pod: Pod, node: Node, neighbours: Neighbours): string | undefined {
  const constraints = (pod.spec.topologySpreadConstraints ?? []).filter(
    ({ whenUnsatisfiable }) => whenUnsatisfiable === 'DoNotSchedule',
  );
  if (constraints.length === 0) return undefined;
  const missingOn = (one: Node) =>
    constraints.find(({ topologyKey }) => domainOf(one, topologyKey) === undefined);
  const missing = missingOn(node);
  if (missing !== undefined)
    return `the node lacks the label ${missing.topologyKey} of its topology spread constraint`;
  if (neighbours.ignoresSkew === true) return undefined;
  const possible = neighbours.possible();
  const labelled = [...neighbours.nodes.values()].filter((one) => missingOn(one) === undefined);
  // A gang's required topology acts as a node selector for its domain.
  const required = pod.metadata.annotations?.['drydock.dev/required-topology'];
  const inRequiredDomain = labelled.filter(
    (one) => !required || domainOf(one, required) === domainOf(node, required),
  );
  for (const constraint of constraints) {
    const { topologyKey, maxSkew, minDomains = 1, labelSelector } = constraint;
    const own = domainOf(node, topologyKey)!;
    const nodes = constraint.nodeAffinityPolicy === 'Ignore' ? labelled : inRequiredDomain;
    const count = countsByDomain(pod, constraint, nodes, neighbours.earlier).get(own) ?? 0;
    const counts = countsByDomain(pod, constraint, nodes, possible).set(own, count);
    const least = counts.size < minDomains ? 0 : Math.min(...counts.values());
    const after = count + (selects(labelSelector, pod.metadata.labels) ? 1 : 0);
    if (after - least <= maxSkew) continue;
    return `${topologyKey}=${own} then has ${after} matching pods and the emptiest domain ${least}, which exceeds maxSkew ${maxSkew}`;
  }
  return undefined;
}

/** Counts the pods that a constraint selects, in each domain that has an eligible node. */
function countsByDomain(
  { metadata, spec }: Pod,
  constraint: TopologySpreadConstraint,
  nodes: readonly Node[],
  placed: readonly Placed[],
): Map<string, number> {
  const { topologyKey, labelSelector = {}, nodeAffinityPolicy, nodeTaintsPolicy } = constraint;
  const domains = new Map<string, string>();
  for (const node of nodes) {
    if (nodeAffinityPolicy !== 'Ignore' && nodeAffinityProblem(spec, node) !== undefined) continue;
    if (nodeTaintsPolicy === 'Honor' && taintProblem(spec, node.spec.taints) !== undefined) continue;
    domains.set(node.metadata.name, domainOf(node, topologyKey)!);
  }
  const uids = new Map([...domains.values()].map((domain) => [domain, new Set<string>()]));
  // Unlike elsewhere, an empty selector counts no pods.
  const { matchLabels = {}, matchExpressions = [] } = labelSelector;
  const keys = (constraint.matchLabelKeys ?? []).filter((key) => metadata.labels?.[key] !== undefined);
  const isEmpty = keys.length + Object.keys(matchLabels).length + matchExpressions.length === 0;
  for (const { pod, node } of isEmpty ? [] : placed) {
    const { namespace, deletionTimestamp, labels, uid } = pod.metadata;
    const domain = domains.get(node);
    if (domain === undefined || namespace !== metadata.namespace || deletionTimestamp !== undefined) continue;
    if (keys.some((key) => labels?.[key] !== metadata.labels![key])) continue;
    if (selects(labelSelector, labels)) uids.get(domain)!.add(uid);
  }
  return new Map([...uids].map(([domain, ofDomain]) => [domain, ofDomain.size]));
}

/** Resource amounts in nano-units, so that sums are exact. */
type Amounts = ReadonlyMap<string, bigint>;

const nanosPerUnit = 1_000_000_000n;

/** Checks that the node's allocatable resources cover the requests of `pod` and `others`. */
export function resourceProblem(pod: Pod, node: Node, others: readonly Pod[]): string | undefined {
  const allocatable = amountsOf(node.status?.allocatable);
  for (const [resource, amount] of requestsOf(pod)) {
    if (amount === 0n) continue;
    const limit = allocatable.get(resource) ?? 0n;
    const total = others.reduce((sum, other) => sum + (requestsOf(other).get(resource) ?? 0n), amount);
    if (total <= limit) continue;
    return `${others.length + 1} pods then request ${units(total)} of ${resource}, but only ${units(limit)} is allocatable`;
  }
  return undefined;
}

const requestsByPod = new WeakMap<Pod, Amounts>();

/**
 * Returns a pod's effective requests: the sum over its containers and sidecars, or the peak during
 * initialization if that is higher, plus its overhead. Pod-level requests take precedence. The pod also counts as
 * one of the `pods` resource.
 */
function requestsOf(pod: Pod): Amounts {
  const known = requestsByPod.get(pod);
  if (known !== undefined) return known;
  const { containers, initContainers = [], resources, overhead } = pod.spec;
  let running: Amounts = new Map();
  let peak: Amounts = new Map();
  for (const container of initContainers) {
    const together = combine(running, amountsOf(container.resources?.requests), add);
    peak = combine(peak, together, larger);
    if (container.restartPolicy === 'Always') running = together;
  }
  for (const container of containers)
    running = combine(running, amountsOf(container.resources?.requests), add);
  const own = new Map([...combine(running, peak, larger), ...amountsOf(resources?.requests)]);
  const requests = combine(own.set('pods', nanosPerUnit), amountsOf(overhead), add);
  requestsByPod.set(pod, requests);
  return requests;
}

const add = (a: bigint, b: bigint): bigint => a + b;
const larger = (a: bigint, b: bigint): bigint => (a > b ? a : b);

function combine(a: Amounts, b: Amounts, merge: (a: bigint, b: bigint) => bigint): Amounts {
  const result = new Map(a);
  for (const [name, amount] of b) result.set(name, merge(a.get(name) ?? 0n, amount));
  return result;
}

function amountsOf(list: ResourceList = {}): Amounts {
  return new Map(Object.entries(list).map(([name, text]) => [name, mustParseQuantity(text).nanos]));
}

function units(nanos: bigint): string {
  return String(Number(nanos) / Number(nanosPerUnit));
}

/** Returns `namespace/name`. */
export function nameOf({ metadata }: Pod): string {
  return `${metadata.namespace}/${metadata.name}`;
}
