/** Chooses the zones, nodes, labels and capacity with which an application's pods can be scheduled. */

import { mapOf } from '../../src/api/formats/json.ts';
import { quantityMilliValue } from '../../src/api/formats/quantity.ts';
import { hostPortsOf } from '../../src/api/pods/host-ports.ts';
import { podTotals } from '../../src/api/pods/totals.ts';
import type { PodSpec } from '../../src/api/types/pod.ts';
import { zoneLabel } from '../cluster/node-groups.ts';
import type { NodeGroup } from './application.ts';
import type { Workload } from '../manifests/workloads.ts';
import type { PersistentVolume, StorageClass } from '../../src/api/types/storage.ts';
import type { Manifest } from '../manifests/manifest.ts';
import { exclusiveKeysOf } from './replacement-limits.ts';
import { capacityTypesFor } from './spot-pools.ts';

/** What the user has set with flags. */
export interface ClusterOverrides {
  readonly zones: number | undefined;
  /** The number of nodes of each pool. */
  readonly nodes: number | undefined;
  readonly capacity: Readonly<Record<string, string>>;
}

/** The values that a node label may have. `undefined` stands for a node without the label. */
type Requirements = ReadonlyMap<string, readonly (string | undefined)[]>;

const hostnameLabel = 'kubernetes.io/hostname';
const zoneLabels = new Set([zoneLabel, 'failure-domain.beta.kubernetes.io/zone']);
/** Labels that a simulated node cannot choose. */
const kubeletLabels = new Set([hostnameLabel, 'kubernetes.io/os']);
const zonesDefault = 3;
export const zonesMax = 26;
const nodesPerZoneDefault = 2;
/** Half of a node's pod capacity, which leaves room for the pods of a lost zone. */
const podsPerNode = 55;
const gibibyte = 1024 ** 3;

/** Returns one pool of nodes for each set of incompatible node selectors. Every pool spans all zones. */
export function fitCluster(
  workloads: readonly Workload[],
  overrides: ClusterOverrides,
  manifests: readonly Manifest[],
): readonly NodeGroup[] {
  const storage = manifests.flatMap(storageZonesOf);
  const zones = zonesFor(
    workloads,
    storage.flatMap(({ values = [] }) => values),
    overrides,
  );
  const nodes = overrides.nodes ?? zones.length * nodesPerZoneFor(workloads, zones.length);
  const capacity = { ...capacityFor(workloads), ...overrides.capacity };
  const topologyKeys = workloads.flatMap(({ spec }) => topologyKeysOf(spec));
  const usesOldZoneLabel = workloads
    .flatMap(({ spec }) => [...requirementsOf(spec).keys()])
    .filter(isZoneLabel);
  const types = capacityTypesFor(workloads.map(({ spec }) => spec));
  const typeKeys = types.flatMap(({ labels }) => Object.keys(labels));
  const pools = poolsFor(workloads, typeKeys).flatMap((pool) => types.map((type) => ({ pool, type })));
  return pools.flatMap(({ pool, type: { labels: typeLabels, taints } }) =>
    zones.map((zone, i) => {
      const topology = [...topologyKeys, ...usesOldZoneLabel, ...storage.map(({ key }) => key)]
        .filter((key) => key !== zoneLabel && !kubeletLabels.has(key))
        .map((key) => [key, key.endsWith('/region') ? 'region-1' : zone]);
      const selected = [...pool].flatMap(([key, [value]]) => (value === undefined ? [] : [[key, value]]));
      const labels = Object.fromEntries([...topology, ...selected, ...Object.entries(typeLabels)]) as Record<
        string,
        string
      >;
      const count = Math.ceil((nodes - i) / zones.length);
      return {
        count,
        zone,
        ...(Object.keys(labels).length > 0 && { labels }),
        ...(taints.length > 0 && { taints }),
        capacity,
      };
    }),
  );
}

/** Returns the zones to which a StorageClass or a PersistentVolume is limited. Drivers have their own zone labels. */
function storageZonesOf({
  object,
}: Manifest): readonly { readonly key: string; readonly values?: readonly string[] }[] {
  if (object.kind !== 'StorageClass' && object.kind !== 'PersistentVolume') return [];
  const { allowedTopologies, spec } = object as Partial<StorageClass & PersistentVolume>;
  return [
    ...(allowedTopologies ?? []).flatMap((term) => term.matchLabelExpressions ?? []),
    ...(spec?.nodeAffinity?.required?.nodeSelectorTerms ?? []).flatMap((term) => term.matchExpressions ?? []),
  ].filter(({ key }) => key.endsWith('/zone'));
}

function isZoneLabel(key: string): boolean {
  return zoneLabels.has(key);
}

function zonesFor(
  workloads: readonly Workload[],
  storageZones: readonly string[],
  { zones, nodes = Infinity }: ClusterOverrides,
): readonly string[] {
  const named = new Set([...workloads.flatMap(({ spec }) => zonesNamedBy(spec)), ...storageZones]);
  const needed = workloads.flatMap(({ spec, replicas }) => [
    exclusiveKeysOf(spec).some(isZoneLabel) ? replicas : 0,
    ...(spec.topologySpreadConstraints ?? []).map(({ topologyKey, minDomains = 0 }) =>
      isZoneLabel(topologyKey) ? minDomains : 0,
    ),
  ]);
  const count = zones ?? Math.min(Math.max(zonesDefault, named.size, ...needed), zonesMax, nodes);
  const letters = Array.from({ length: zonesMax }, (_, i) => String.fromCodePoint(0x61 + i));
  return [...new Set([...named, ...letters])].slice(0, count);
}

function zonesNamedBy(spec: PodSpec): readonly string[] {
  return [...requirementsOf(spec)]
    .flatMap(([key, values]) => (isZoneLabel(key) ? values : []))
    .filter((zone) => zone !== undefined && zone !== '') as string[];
}

export function needsOwnNode(spec: PodSpec): boolean {
  return exclusiveKeysOf(spec).includes(hostnameLabel) || hostPortsOf(spec).length > 0;
}

function nodesPerZoneFor(workloads: readonly Workload[], zones: number): number {
  const pods = workloads.reduce((sum, { replicas }) => sum + replicas, 0);
  // Replicas that need a node each also need a spare one, for a rollout or a drain.
  const needed = workloads
    .filter(({ spec }) => needsOwnNode(spec))
    .map(({ spec, replicas }) => (replicas + 1) / (zonesNamedBy(spec).length || zones));
  return Math.ceil(Math.max(nodesPerZoneDefault, pods / podsPerNode / zones, ...needed));
}

/** Returns a capacity with which one node can run all pods and a surge pod, whatever their constraints. */
function capacityFor(workloads: readonly Workload[]): Readonly<Record<string, string>> {
  const totals = new Map<string, number>();
  for (const { spec, replicas } of workloads) {
    // A request defaults to the limit.
    const amounts = new Map([...podTotals(mapOf(spec), 'limits'), ...podTotals(mapOf(spec), 'requests')]);
    for (const [resource, quantity] of amounts)
      totals.set(
        resource,
        (totals.get(resource) ?? 0) + ((replicas + 1) * quantityMilliValue(quantity)) / 1000,
      );
  }
  // The margin covers the kubelet's eviction thresholds.
  const gibibytes = (bytes: number, least: number): string =>
    `${Math.max(least, Math.ceil((1.25 * bytes) / gibibyte))}Gi`;
  const quantityOf = (resource: string, amount: number): string => {
    if (resource === 'cpu') return String(Math.max(4, Math.ceil(amount)));
    if (resource === 'ephemeral-storage') return gibibytes(amount, 100);
    if (resource === 'memory') return gibibytes(amount + (totals.get('hugepages-2Mi') ?? 0), 8);
    return resource.startsWith('hugepages-') ? gibibytes(amount, 1) : String(Math.ceil(amount));
  };
  const all = new Map([['cpu', 0], ['memory', 0], ...totals]);
  return Object.fromEntries([...all].map(([resource, amount]) => [resource, quantityOf(resource, amount)]));
}

/** Adds each workload's requirements to the first pool that they do not contradict. */
function poolsFor(workloads: readonly Workload[], ignoredKeys: readonly string[]): readonly Requirements[] {
  const pools: Requirements[] = [new Map()];
  for (const { spec } of workloads) {
    const wanted = new Map(
      [...requirementsOf(spec)].filter(
        ([key]) => !isZoneLabel(key) && !kubeletLabels.has(key) && !ignoredKeys.includes(key),
      ),
    );
    const merged = pools.map((pool) => intersection(pool, wanted));
    const index = merged.findIndex((pool) => [...pool.values()].every((values) => values.length > 0));
    if (index < 0) pools.push(wanted);
    else pools[index] = merged[index]!;
  }
  return pools;
}

function intersection(a: Requirements, b: Requirements): Requirements {
  const both = [...b].map(
    ([key, values]) => [key, values.filter((one) => a.get(key)?.includes(one) ?? true)] as const,
  );
  return new Map([...a, ...both]);
}

/** Returns label values that satisfy the node selector and the first term of the required node affinity. */
function requirementsOf({ nodeSelector = {}, affinity }: PodSpec): Requirements {
  const [term] =
    affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
  const expressions = (term?.matchExpressions ?? []).flatMap(({ key, operator, values = [] }) => {
    const allowed = {
      In: values,
      Exists: isZoneLabel(key) ? undefined : ['true'],
      Gt: [String(Number(values[0]) + 1)],
      Lt: [String(Number(values[0]) - 1)],
    }[operator as string];
    return operator === 'Exists' && allowed === undefined ? [] : [[key, allowed ?? [undefined]] as const];
  });
  return new Map<string, readonly (string | undefined)[]>([
    ...expressions,
    ...Object.entries(nodeSelector).map(([key, value]) => [key, [value]] as const),
  ]);
}

function topologyKeysOf(spec: PodSpec): readonly string[] {
  const terms = spec.affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  return [
    ...[...terms, ...(spec.topologySpreadConstraints ?? [])].map(({ topologyKey }) => topologyKey),
    ...exclusiveKeysOf(spec),
  ];
}
