import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { storageClassOf } from '../kinds/volumes.ts';
import type { Totals } from '../pods/totals.ts';
import { amountsOf, hasPodLevelResources, podTotals } from '../pods/totals.ts';
import { mustParseQuantity } from '../formats/quantity.ts';
import type { Quantity } from '../formats/quantity.ts';

/** Identifies a resource whose objects a quota can count. */
export interface CountedResource {
  readonly group: string;
  /** The plural name, as used in URL paths. */
  readonly resource: string;
}

/** A write request. `subresource` is '' for the main resource. */
interface Write {
  readonly operation: string;
  readonly subresource: string;
  readonly object: unknown;
  readonly old: unknown;
}

/** Computes the quota usage of the objects of one resource, keyed by quota resource name. */
export interface Evaluator {
  /** Reports whether a write can change the usage. */
  handles(write: Write): boolean;
  usageOf(object: JsonMap): Totals;
  /** Reports whether this evaluator tracks the given quota resource name. */
  counts(name: string): boolean;
  /** Returns an error if the object lacks values that quotas on the `limited` names require. */
  problemOf?(object: JsonMap, limited: ReadonlySet<string>): string | undefined;
}

const one = mustParseQuantity('1');

/** Caches object count evaluators, because every write needs one. An entry is collected with its resource. */
const counting = new WeakMap<CountedResource, Evaluator>();

export function evaluatorOf(of: CountedResource): Evaluator {
  if (of.group === '') {
    if (of.resource === 'pods') return podEvaluator;
    if (of.resource === 'services') return serviceEvaluator;
    if (of.resource === 'persistentvolumeclaims') return claimEvaluator;
  }
  if (of.group === 'resource.k8s.io' && of.resource === 'resourceclaims') return deviceEvaluator;
  return counting.getOrInsertComputed(of, () => countingEvaluator(of));
}

function countingEvaluator({ group, resource }: CountedResource): Evaluator {
  const names = [group === '' ? `count/${resource}` : `count/${resource}.${group}`];
  // Legacy quota names, which predate the `count/` syntax.
  if (group === '' && countedByName.has(resource)) names.push(resource);
  const usage = new Map(names.map((name) => [name, one]));
  return { handles: isCreation, usageOf: () => usage, counts: (name) => usage.has(name) };
}

function isCreation({ operation, subresource }: Write): boolean {
  return operation === 'CREATE' && subresource === '';
}

const countedByName: ReadonlySet<string> = new Set([
  'configmaps',
  'resourcequotas',
  'replicationcontrollers',
  'secrets',
]);

/** Resources that every container must specify if a quota limits them. */
const neededByContainers: ReadonlySet<string> = new Set([
  'cpu',
  'memory',
  'requests.cpu',
  'requests.memory',
  'limits.cpu',
  'limits.memory',
]);

const podEvaluator: Evaluator = {
  handles: (write) =>
    isCreation(write) ||
    (write.operation === 'UPDATE' && (write.subresource === 'resize' || changesScope(write))),
  counts: (name) =>
    /^(count\/)?pods$/.test(name) ||
    /^(requests\.|limits\.)?(cpu|memory|ephemeral-storage|hugepages-.+)$/.test(name) ||
    // Extended resources, such as `requests.example.com/gpu`.
    /^requests\..+\/.+$/.test(name),
  usageOf(pod) {
    const { phase } = mapOf(pod['status']);
    const usage = new Map([['count/pods', one]]);
    // A terminated pod counts only toward the object count.
    if (phase === 'Succeeded' || phase === 'Failed') return usage;
    const spec = mapOf(pod['spec']);
    usage.set('pods', one);
    for (const [name, amount] of computeUsage(podTotals(spec, 'requests'), podTotals(spec, 'limits')))
      usage.set(name, amount);
    return usage;
  },
  problemOf(pod, limited) {
    const needed = [...limited].filter((name) => neededByContainers.has(name)).toSorted();
    const spec = mapOf(pod['spec']);
    if (hasPodLevelResources(spec)) return undefined;
    const containers = [...listOf(spec['containers']), ...listOf(spec['initContainers'])].map(
      (container) => ({
        name: textOf(mapOf(container)['name']),
        usage: computeUsage(amountsOf(container, 'requests'), amountsOf(container, 'limits')),
      }),
    );
    const missing = needed.flatMap((name) => {
      const without = containers.filter(({ usage }) => !usage.has(name));
      if (without.length === 0) return [];
      return `${name} for: ${without
        .map((container) => container.name)
        .toSorted()
        .join(',')}`;
    });
    return missing.length === 0 ? undefined : `must specify ${missing.join('; ')}`;
  },
};

/** The deadline is the only mutable pod field that quota scopes depend on. */
function changesScope({ object, old }: Write): boolean {
  const hasDeadline = (pod: unknown): boolean =>
    mapOf(mapOf(pod)['spec'])['activeDeadlineSeconds'] !== undefined;
  return hasDeadline(object) !== hasDeadline(old);
}

/**
 * Requests for standard resources are also tracked under their legacy names, without the `requests.` prefix.
 */
function computeUsage(requests: Totals, limits: Totals): Map<string, Quantity> {
  const usage = new Map<string, Quantity>();
  for (const [name, amount] of requests) {
    usage.set(`requests.${name}`, amount);
    if (/^(cpu|memory|ephemeral-storage|hugepages-.+)$/.test(name)) usage.set(name, amount);
  }
  for (const [name, amount] of limits)
    if (/^(cpu|memory|ephemeral-storage)$/.test(name)) usage.set(`limits.${name}`, amount);
  return usage;
}

const serviceEvaluator: Evaluator = {
  handles: (write) => isCreation(write) || (write.operation === 'UPDATE' && write.subresource === ''),
  counts: (name) => /^((count\/)?services|services\.(nodeports|loadbalancers))$/.test(name),
  usageOf(service) {
    const spec = mapOf(service['spec']);
    const usage = new Map([
      ['count/services', one],
      ['services', one],
    ]);
    const isBalanced = spec['type'] === 'LoadBalancer';
    const ports = listOf(spec['ports']).map(mapOf);
    const hasPorts =
      spec['type'] === 'NodePort' || (isBalanced && spec['allocateLoadBalancerNodePorts'] !== false);
    const count = hasPorts ? ports.length : isBalanced ? ports.filter(({ nodePort }) => nodePort).length : 0;
    usage.set('services.nodeports', mustParseQuantity(String(count)));
    if (isBalanced) usage.set('services.loadbalancers', one);
    return usage;
  },
};

/** Separates a StorageClass name from the resource name in a per-class quota. */
const classSuffix = '.storageclass.storage.k8s.io/';

const claimEvaluator: Evaluator = {
  handles: serviceEvaluator.handles,
  counts: (name) =>
    /^((count\/)?persistentvolumeclaims|requests\.storage)$/.test(name) || name.includes(classSuffix),
  usageOf(claim) {
    const spec = mapOf(claim['spec']);
    const usage = new Map([
      ['count/persistentvolumeclaims', one],
      ['persistentvolumeclaims', one],
    ]);
    const className = storageClassOf(claim);
    if (className !== '') usage.set(`${className}${classSuffix}persistentvolumeclaims`, one);
    const storage = mapOf(mapOf(spec['resources'])['requests'])['storage'];
    if (typeof storage !== 'string') return usage;
    const amount = mustParseQuantity(storage);
    usage.set('requests.storage', amount);
    if (className !== '') usage.set(`${className}${classSuffix}requests.storage`, amount);
    return usage;
  },
};

const devicesSuffix = '.deviceclass.resource.k8s.io/devices';
const deviceClaims = 'count/resourceclaims.resource.k8s.io';
/** A request for all devices counts as the maximum size of an allocation. */
const allocatedDevicesMax = 32;

const deviceEvaluator: Evaluator = {
  handles: isCreation,
  counts: (name) => name === deviceClaims || name.endsWith(devicesSuffix),
  usageOf(claim) {
    const counts = new Map([[deviceClaims, 1n]]);
    for (const request of listOf(mapOf(mapOf(claim['spec'])['devices'])['requests']).map(mapOf)) {
      // Any subrequest may be chosen, so count the maximum for each class.
      const maxByClass = new Map<string, number>();
      for (const option of [request['exactly'], ...listOf(request['firstAvailable'])].filter(isMap)) {
        const name = textOf(option['deviceClassName']) + devicesSuffix;
        const count = option['allocationMode'] === 'All' ? allocatedDevicesMax : Number(option['count'] ?? 1);
        maxByClass.set(name, Math.max(count, maxByClass.get(name) ?? 0));
      }
      for (const [name, count] of maxByClass) counts.set(name, (counts.get(name) ?? 0n) + BigInt(count));
    }
    return new Map([...counts].map(([name, count]) => [name, mustParseQuantity(String(count))]));
  },
};

/** Reports whether an object matches all scopes of a quota. Only pods and claims can match a scope. */
export function isInScopes(spec: JsonMap, object: JsonMap, { group, resource }: CountedResource): boolean {
  const matches =
    resource === 'pods'
      ? matchesScope
      : resource === 'persistentvolumeclaims'
        ? matchesClaimScope
        : undefined;
  return scopesOf(spec).every((requirement) => group === '' && matches?.(requirement, object) === true);
}

/** Returns the `scopes` and the `scopeSelector` of a quota's spec, as requirements. */
export function scopesOf(spec: JsonMap): readonly JsonMap[] {
  return [
    ...listOf(spec['scopes']).map((scopeName) => ({ scopeName, operator: 'Exists' })),
    ...listOf(mapOf(spec['scopeSelector'])['matchExpressions']).map(mapOf),
  ];
}

/** A claim whose volume is being modified counts toward both its current and its target class. */
function matchesClaimScope(requirement: JsonMap, claim: JsonMap): boolean {
  if (requirement['scopeName'] !== 'VolumeAttributesClass') return false;
  const { currentVolumeAttributesClassName, modifyVolumeStatus } = mapOf(claim['status']);
  const names = [
    mapOf(claim['spec'])['volumeAttributesClassName'],
    currentVolumeAttributesClassName,
    mapOf(modifyVolumeStatus)['targetVolumeAttributesClassName'],
  ]
    .map(textOf)
    .filter((name) => name !== '');
  return (names.length === 0 ? [''] : names).some((name) => matchesClass(requirement, name));
}

function matchesScope(requirement: JsonMap, pod: JsonMap): boolean {
  const spec = mapOf(pod['spec']);
  const { activeDeadlineSeconds: deadline } = spec;
  const isBestEffort = mapOf(pod['status'])['qosClass'] === 'BestEffort';
  switch (requirement['scopeName']) {
    case 'Terminating':
      return typeof deadline === 'number';
    case 'NotTerminating':
      return deadline === undefined;
    case 'BestEffort':
      return isBestEffort;
    case 'NotBestEffort':
      return !isBestEffort;
    case 'PriorityClass':
      return matchesClass(requirement, textOf(spec['priorityClassName']));
    case 'CrossNamespacePodAffinity':
      return usesOtherNamespaces(mapOf(spec['affinity']));
    default:
      return false;
  }
}

function matchesClass({ operator, values }: JsonMap, name: string): boolean {
  const isListed = listOf(values).includes(name);
  switch (operator) {
    case 'Exists':
      return name !== '';
    case 'DoesNotExist':
      return name === '';
    case 'In':
      return name !== '' && isListed;
    default:
      return !isListed;
  }
}

function usesOtherNamespaces(affinity: JsonMap): boolean {
  return ['podAffinity', 'podAntiAffinity'].some((kind) => {
    const rules = mapOf(affinity[kind]);
    const terms = [
      ...listOf(rules['requiredDuringSchedulingIgnoredDuringExecution']),
      ...listOf(rules['preferredDuringSchedulingIgnoredDuringExecution']).map(
        (weighted) => mapOf(weighted)['podAffinityTerm'],
      ),
    ].map(mapOf);
    return terms.some((term) => listOf(term['namespaces']).length > 0 || isMap(term['namespaceSelector']));
  });
}
