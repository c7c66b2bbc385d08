import type { JsonMap } from '../../api/formats/json.ts';
import { hostPortsOf, type HostPort } from '../../api/pods/host-ports.ts';
import { podTotals, type Totals } from '../../api/pods/totals.ts';
import { mustParseQuantity } from '../../api/formats/quantity.ts';
import { claimsOf } from '../../api/storage/binding.ts';
import type { Toleration } from '../../api/types/node.ts';
import type { Affinity, Pod, PodSpec, TopologySpreadConstraint } from '../../api/types/pod.ts';
import { amountsOf, type Amounts, type CpuAndMemory } from './amounts.ts';
import { disksOf, type Disk } from './disks.ts';
import { assignedDevices, gpuRequestOf, type GpuRequest } from './gpus.ts';

/** What a container without requests counts for in scores, so that such pods spread too (kube: 100m, 200 MiB). */
const scoredWhenUnsaid = new Map([
  ['cpu', mustParseQuantity('100m')],
  ['memory', mustParseQuantity('200Mi')],
]);

/** Shapes that are told apart; then they are forgotten, which costs time and changes nothing. */
const shapesMax = 10_000;

/**
 * What a pod asks for, whoever it is. Pods of one template share one shape, so that what was found out for one of
 * them counts for all. Never changed.
 */
export interface PodShape {
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly priority: number;
  /** Whether room may be made for it at the cost of others. */
  readonly preempts: boolean;
  readonly schedulerName: string;
  readonly nodeSelector: Readonly<Record<string, string>>;
  readonly affinity: Affinity;
  readonly topologySpreadConstraints: readonly TopologySpreadConstraint[];
  readonly tolerations: readonly Toleration[];
  /** Of every container, init containers first. */
  readonly images: readonly string[];
  readonly hostPorts: readonly HostPort[];
  readonly disks: readonly Disk[];
  readonly schedulingGates: readonly string[];
  /** The workload that made it. */
  readonly owner?: { readonly kind: string; readonly name: string };
  /** What must fit. */
  readonly requests: Amounts;
  /** What counts in scores: the same with defaults for what a container leaves out. */
  readonly scoredRequests: CpuAndMemory;
  /** The same once it has a node. Only then do requests of the pod as a whole count, and with them defaults only for what nobody names. */
  readonly scoredOnNode: CpuAndMemory;
  readonly gpu?: GpuRequest;
}

/** A pod as the scheduler knows it. Made once per pod, never changed. */
export interface PodView {
  /** namespace/name. */
  readonly key: string;
  readonly uid: string;
  readonly name: string;
  readonly createdAtMillis: number;
  /** When its kubelet first saw it; undefined: not yet. */
  readonly startedAtMillis: number | undefined;
  /** The node it is on. */
  readonly nodeName: string | undefined;
  /** Of the node's GPUs, by index, those that the API says it has. */
  readonly devices: readonly number[];
  /** Where preemption makes room for it. */
  readonly nominatedNode: string | undefined;
  /** It has been deleted, and is on its way out. */
  readonly terminating: boolean;
  /** Names of the claims whose volumes it uses. */
  readonly claims: readonly string[];
  readonly shape: PodShape;
}

/** Makes views of pods, and finds those of one shape. */
export class PodViews {
  readonly #shapes = new Map<string, PodShape>();
  /** An object that comes again is not read again. */
  readonly #views = new WeakMap<Pod, PodView>();

  of(pod: Pod): PodView {
    const known = this.#views.get(pod);
    if (known !== undefined) return known;
    const view = this.#viewOf(pod);
    this.#views.set(pod, view);
    return view;
  }

  #viewOf(pod: Pod): PodView {
    const { metadata, spec, status } = pod;
    const namespace = metadata.namespace ?? '';
    return {
      key: `${namespace}/${metadata.name}`,
      uid: metadata.uid,
      name: metadata.name,
      createdAtMillis: Date.parse(metadata.creationTimestamp),
      startedAtMillis: status?.startTime === undefined ? undefined : Date.parse(status.startTime),
      nodeName: spec.nodeName === '' ? undefined : spec.nodeName,
      devices: assignedDevices(metadata),
      nominatedNode: status?.nominatedNodeName === '' ? undefined : status?.nominatedNodeName,
      terminating: metadata.deletionTimestamp !== undefined,
      claims: claimsOf(pod),
      shape: this.shared(shapeOf(pod)),
    };
  }

  /** The one shape that stands for all that are equal to `shape`. */
  shared(shape: PodShape): PodShape {
    const text = JSON.stringify(shape);
    const known = this.#shapes.get(text);
    if (known !== undefined) return known;
    if (this.#shapes.size >= shapesMax) this.#shapes.clear();
    this.#shapes.set(text, shape);
    return shape;
  }
}

function shapeOf({ metadata, spec }: Pod): PodShape {
  const { containers, initContainers = [] } = spec;
  const gpu = gpuRequestOf(metadata);
  const requests = podTotals(spec as unknown as JsonMap, 'requests');
  const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
  const scoredWith = (unsaid: Totals, resources?: PodSpec['resources']): CpuAndMemory => {
    const { milliCpu, memoryBytes } = amountsOf(
      podTotals({ ...spec, resources }, 'requests', { missingDefaults: unsaid }),
    );
    return { milliCpu, memoryBytes };
  };
  const scoredRequests = scoredWith(scoredWhenUnsaid);
  return {
    namespace: metadata.namespace ?? '',
    labels: metadata.labels ?? {},
    priority: spec.priority ?? 0,
    preempts: spec.preemptionPolicy !== 'Never',
    schedulerName: spec.schedulerName ?? 'default-scheduler',
    nodeSelector: spec.nodeSelector ?? {},
    affinity: spec.affinity ?? {},
    topologySpreadConstraints: spec.topologySpreadConstraints ?? [],
    tolerations: spec.tolerations ?? [],
    images: [...initContainers, ...containers].map(({ image }) => image),
    hostPorts: hostPortsOf(spec),
    disks: disksOf(spec),
    schedulingGates: (spec.schedulingGates ?? []).map(({ name }) => name),
    ...(owner === undefined ? {} : { owner: { kind: owner.kind, name: owner.name } }),
    requests: amountsOf(requests),
    scoredRequests,
    // framework/types.go: getNonMissingContainerRequests.
    scoredOnNode:
      spec.resources?.requests === undefined
        ? scoredRequests
        : scoredWith(new Map([...scoredWhenUnsaid].filter(([name]) => !requests.has(name))), spec.resources),
    ...(gpu === undefined ? {} : { gpu }),
  };
}
