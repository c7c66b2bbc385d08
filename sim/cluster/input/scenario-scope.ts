import { suggestion } from '../../../src/base/nearest.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import type { Labels } from '../../../src/api/meta/selector.ts';
import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import { selectorKeys, type HostSelector, type PodSelector, type Role, leaseRoles } from '../roles.ts';
import { nodeNameOf, zoneLabel, type NodeTemplate } from '../node-groups.ts';
import { namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import type { ObjectCatalog } from '../../manifests/object-catalog.ts';
import { labelsOf, mayCreatePod, podTemplateOf } from '../../manifests/pod-templates.ts';
import { dumpRemedy } from '../../manifests/cluster-export.ts';

/** The labels that controllers and admission add to pods. */
const generatedLabel =
  /^(pod-template-(hash|generation)|controller-(revision-hash|uid)|job-name|(batch|apps|statefulset|topology)\.kubernetes\.io\/.*)$/;
const labelSetsShownMax = 10;

/** What is known about a scenario at one of its steps, before it runs. */
export interface ScenarioScope {
  readonly servers: number;
  readonly agents: number;
  /** The names bound by earlier steps with `as`, and the line of each. */
  readonly names: Map<string, number>;
  /** The names of the scenario's controllers. */
  readonly guests: readonly string[];
  /** The hosts of clients that steps can name. */
  readonly clients: readonly string[];
  /** The names of the node pools. */
  readonly pools: readonly string[];
  readonly isStoreOnly: boolean;
  readonly nodes: readonly NodeTemplate[];
  readonly serverZones: readonly (string | undefined)[];
  /** The scenario's objects, and those that earlier steps applied or patched. */
  readonly catalog: ObjectCatalog;
  /** The objects of `catalog`. Undefined if some could not be read, so that no error reports one as missing. */
  readonly objects: readonly NewObject<ApiObject>[] | undefined;
}

/** Returns the scope before the first step. It follows `catalog` as the steps are read. */
export function scopeOf(
  {
    servers,
    agents,
    nodes,
    serverZones,
    pools = [],
  }: Pick<ScenarioScope, 'servers' | 'nodes' | 'serverZones'> & {
    readonly agents: number | undefined;
    readonly pools?: readonly { readonly name: string }[];
  },
  catalog: ObjectCatalog,
  guests: readonly string[] = [],
  clients: readonly string[] = [],
): ScenarioScope {
  return {
    guests,
    clients,
    pools: pools.map(({ name }) => name),
    servers,
    agents: agents ?? 0,
    isStoreOnly: agents === undefined,
    nodes,
    serverZones,
    names: new Map(),
    catalog,
    get objects() {
      return catalog.isReadable ? catalog.versions.map(({ object }) => object) : undefined;
    },
  };
}

/**
 * Returns an error, with the valid alternatives, if a role can never match a host. Whether it does match one
 * is checked when the step runs.
 */
export function validateRole(
  role: Role,
  scope: ScenarioScope,
  others: readonly string[] = [],
): string | undefined {
  if (typeof role !== 'string') return validateSelector(role, scope);
  if (scope.names.has(role)) return undefined;
  if (leaseRoles.has(role)) {
    return scope.isStoreOnly ? `there is no ${role} in a store-only cluster; use leader` : undefined;
  }
  const { servers, agents } = scope;
  const roles = rolesIn(scope);
  if (roles.includes(role)) return undefined;
  const inServers = `in a cluster of ${servers} ${servers === 1 ? 'server' : 'servers'}`;
  if (/^agents?(-\d+)?$/.test(role)) {
    if (agents === 0) return 'the cluster has no agents; set cluster.agents to 1 or more';
    if (role !== 'agent')
      return `there is no ${role} in a cluster of ${agents} ${agents === 1 ? 'agent' : 'agents'}; use ${nodesText(scope)}`;
  }
  if (/^server-\d+$/.test(role))
    return `there is no ${role} ${inServers}; use ${span('server-', 1, servers)}`;
  if (/^follower(s|\[\d+\])$/.test(role)) {
    const remedy = servers === 1 ? 'use leader, or more servers' : `use ${followers(servers)}`;
    return `there is no ${role} ${inServers}; ${remedy}`;
  }
  const near = suggestion(role, [...others, ...roles, ...leaseRoles.keys()]);
  if (scope.catalog.nodes.some(({ object }) => object.metadata.name === role))
    return `${role} is a node of a dump in \`objects\`; ${dumpRemedy}`;
  return `there is no ${role}; use ${[...others, ...listed(scope)].join(', ')}, or a name that an earlier step gave with \`as\`${near}`;
}

/** Returns every valid role. */
export function rolesIn({
  servers,
  agents,
  nodes,
  names,
  guests,
  clients,
}: ScenarioScope): readonly string[] {
  const numbered = (count: number, word: (n: number) => string): string[] =>
    Array.from({ length: count }, (_, n) => word(n));
  return [
    ...names.keys(),
    ...guests,
    ...clients,
    'leader',
    'servers',
    ...numbered(servers, (n) => `server-${n + 1}`),
    ...(servers === 1 ? [] : ['followers', ...numbered(servers - 1, (n) => `follower[${n}]`)]),
    ...(agents === 0 ? [] : ['agents', ...numbered(agents, (n) => nodeNameOf(nodes[n], n))]),
  ];
}

function listed({ servers, agents, nodes, names, guests, clients }: ScenarioScope): readonly string[] {
  return [
    'leader',
    ...(servers === 1 ? [] : ['followers', followers(servers)]),
    'servers',
    span('server-', 1, servers),
    ...(agents === 0 ? [] : ['agents', nodesText({ agents, nodes })]),
    ...guests,
    ...clients,
    ...names.keys(),
  ];
}

function nodesText({ agents, nodes }: Pick<ScenarioScope, 'agents' | 'nodes'>): string {
  const dumped = nodes.at(-1)?.name;
  return dumped === undefined ? span('agent-', 1, agents) : `the name of a node such as ${dumped}`;
}

function followers(servers: number): string {
  return servers === 2 ? 'follower[0]' : `follower[0] to follower[${servers - 2}]`;
}

function span(prefix: string, first: number, last: number): string {
  return first === last ? `${prefix}${first}` : `${prefix}${first} to ${prefix}${last}`;
}

/** Returns an error if a selector is malformed or can never match. */
export function validateSelector(selector: HostSelector, scope: ScenarioScope): string | undefined {
  const { zone, nodes, pod, pods, namespace, count } = selector;
  if (selectorKeys.filter((key) => key in selector).length !== 1) {
    return 'a selector needs exactly one of zone, nodes, pod and pods';
  }
  if (scope.isStoreOnly) return 'a store-only cluster has no zones, nodes or pods; use a role such as leader';
  if (namespace !== undefined && (pod ?? pods) === undefined) return 'only pods have a namespace; remove it';
  if (count !== undefined && pod !== undefined) return '`count` does not apply to a single pod; remove it';
  if (zone !== undefined && scope.catalog.isReadable) return validateZone(zone, scope);
  if (!scope.catalog.isComplete) return undefined;
  if (nodes !== undefined) return validateNodeLabels(nodes, scope);
  if (pod === undefined) {
    if (!scope.catalog.versions.some(podTemplateOf)) return '`objects` has no pods; add one';
    return validateLabels({ labels: pods ?? {}, ...(namespace !== undefined && { namespace }) }, scope);
  }
  if (workloadsOf(selector, scope).length > 0) return undefined;
  const elsewhere = scope.catalog.versions.find((manifest) => mayCreatePod(manifest, pod));
  const remedy = elsewhere
    ? `set \`namespace: ${namespaceOf(elsewhere)}\``
    : 'select pods by label with `pods`';
  return `nothing in \`objects\` creates a pod ${pod} in namespace ${namespace ?? 'default'}; ${remedy}`;
}

function validateZone(zone: string, scope: ScenarioScope): string | undefined {
  const all = [...scope.serverZones, ...nodeLabelsIn(scope).map((labels) => labels[zoneLabel])];
  const zones = [...new Set(all)].filter((one) => one !== undefined);
  if (zones.includes(zone)) return undefined;
  return zones.length === 0
    ? `the cluster has no zones; define them with \`agents: [{count: 2, zone: ${zone}}]\``
    : `there is no zone ${zone}; use ${zones.join(', ')}`;
}

function validateNodeLabels(wanted: Labels, scope: ScenarioScope): string | undefined {
  if (nodeLabelsIn(scope).some((labels) => hasLabels(labels, wanted))) return undefined;
  return `no node has the labels ${labelsText(wanted)}; give them to a group in cluster.agents`;
}

/** Returns every set of labels that an agent has had so far. */
function nodeLabelsIn({ nodes, catalog }: ScenarioScope): readonly Labels[] {
  const manifests = catalog.versions.filter(({ resource }) => resource.kind === 'Node');
  return nodes.flatMap((node, i) => {
    const name = nodeNameOf(node, i);
    const own = {
      'kubernetes.io/hostname': name,
      'kubernetes.io/os': 'linux',
      'kubernetes.io/arch': 'amd64',
    };
    const history: Labels[] = [{ ...own, ...node.labels }];
    for (const { object } of manifests.filter((one) => one.object.metadata.name === name)) {
      history.push({ ...history.at(-1), ...object.metadata.labels });
    }
    return history;
  });
}

/** Returns an error if the labels match no pod of the scenario's objects, unless the expected count is 0. */
export function validateLabels(
  {
    labels = {},
    count,
    namespace,
  }: { readonly labels?: Labels; readonly count?: number; readonly namespace?: string },
  scope: ScenarioScope,
): string | undefined {
  const { isComplete, versions } = scope.catalog;
  if (!isComplete || count === 0 || (namespace === undefined && Object.keys(labels).length === 0))
    return undefined;
  // A policy can add any label.
  if (versions.some(({ resource }) => resource.kind === 'MutatingAdmissionPolicy')) return undefined;
  const place = namespace === undefined ? {} : { namespace };
  if (workloadsOf({ pods: withoutAddedLabels(labels, versions), ...place }, scope).length > 0)
    return undefined;
  const texts = [
    ...new Set(
      workloadsOf({ pods: {}, ...place }, scope).map((one) => labelsText(labelsOf(podTemplateOf(one)!))),
    ),
  ];
  if (namespace !== undefined && texts.length === 0)
    return `\`objects\` has no pods in namespace ${namespace}; correct it`;
  const shown = texts.slice(0, labelSetsShownMax).map((text) => text || 'none');
  const found =
    texts.length === 0
      ? '`objects` has no pods; add one'
      : `their labels are ${shown.join('; ')}${suggestion(labelsText(labels), texts)}`;
  return `no pod in \`objects\` has the labels ${labelsText(labels)}: ${found}`;
}

/** An application that may patch pods can label them, as Patroni does with `role`. No template has those keys. */
function withoutAddedLabels(labels: Labels, versions: readonly Manifest[]): Labels {
  const mayPatchPods = versions
    .filter(({ resource }) => ['Role', 'ClusterRole'].includes(resource.kind))
    .flatMap(({ object }) => listOf(mapOf(object)['rules']).map(mapOf))
    .some(({ resources, verbs }) => listOf(resources).includes('pods') && listOf(verbs).includes('patch'));
  if (!mayPatchPods) return labels;
  const keys = new Set(versions.flatMap((one) => Object.keys(labelsOf(podTemplateOf(one) ?? {}))));
  return Object.fromEntries(Object.entries(labels).filter(([key]) => keys.has(key)));
}

/** Returns an error if none of the selected pods has a container of this name. */
export function validateContainer(
  name: string,
  selector: PodSelector,
  scope: ScenarioScope,
): string | undefined {
  const names = workloadsOf(selector, scope)
    .map((manifest) => mapOf(podTemplateOf(manifest)?.['spec']))
    .flatMap(({ initContainers, containers }) => [...listOf(initContainers), ...listOf(containers)])
    .map((container) => textOf(mapOf(container)['name']));
  return !scope.catalog.isComplete || names.length === 0 || names.includes(name)
    ? undefined
    : `the pods have no container ${name}; use ${[...new Set(names)].join(', ')}`;
}

/** Returns the objects whose pods a selector can match. */
function workloadsOf(
  { pod, pods = {}, namespace }: PodSelector,
  { catalog }: ScenarioScope,
): readonly Manifest[] {
  const wanted = Object.fromEntries(Object.entries(pods).filter(([key]) => !generatedLabel.test(key)));
  return catalog.versions.filter((manifest) => {
    const template = podTemplateOf(manifest);
    if (template === undefined) return false;
    if (pod !== undefined)
      return namespaceOf(manifest) === (namespace ?? 'default') && mayCreatePod(manifest, pod);
    return (
      (namespace === undefined || namespaceOf(manifest) === namespace) &&
      hasLabels(labelsOf(template), wanted)
    );
  });
}

function hasLabels(labels: Labels, wanted: Labels): boolean {
  return Object.entries(wanted).every(([key, value]) => labels[key] === value);
}

export function labelsText(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
}
