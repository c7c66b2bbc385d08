import { originalUidOf } from '../../api/pods/extra-pods.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { hostPortsOf, type HostPort } from '../../api/pods/host-ports.ts';
import { withKeysInSelectors } from '../../api/pods/label-keys.ts';
import { podTotals, type Totals } from '../../api/pods/totals.ts';
import { mustParseQuantity } from '../../api/formats/quantity.ts';
import { claimsOf, ephemeralClaimsOf } from '../../api/storage/binding.ts';
import type { Toleration } from '../../api/types/node.ts';
import type { Affinity, Pod, PodSpec, TopologySpreadConstraint } from '../../api/types/pod.ts';
import { defineLimit } from '../../base/limits.ts';
import { jobAnnotations } from '../jobs/annotations.ts';
import type { Pull, Traffic } from '../jobs/queue-policy.ts';
import { amountsOf, type Amounts, type CpuAndMemory } from './amounts.ts';
import { disksOf, type Disk } from './disks.ts';
import { assignedDevices, gpuRequestOf, type GpuRequest } from './gpus.ts';
import { parsePulls, pullsKey } from './pulls.ts';
import { Sealed } from './sealed.ts';
import { parseTraffic } from './traffic.ts';

/**
 * The requests that scoring assumes for a container without any, so that such pods spread too (kube: 100m,
 * 200 MiB).
 */
const scoringDefaults = new Map([
  ['cpu', mustParseQuantity('100m')],
  ['memory', mustParseQuantity('200Mi')],
]);

/** Maximum number of interned shapes. At the limit the table is cleared, which affects only performance. */
const shapesMax = defineLimit('scheduler.interned-shapes', 10_000, [1, 4]);

/**
 * The immutable scheduling requirements of a pod, without its identity. Pods of one template share a shape,
 * so that results computed for one apply to all.
 */
export interface PodShape {
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly priority: number;
  /** Whether the pod may preempt others. */
  readonly preempts: boolean;
  readonly schedulerName: string;
  readonly nodeSelector: Readonly<Record<string, string>>;
  readonly affinity: Affinity;
  readonly topologySpreadConstraints: readonly TopologySpreadConstraint[];
  readonly tolerations: readonly Toleration[];
  /** The images of all containers, init containers first, or the names of `pulls`. */
  readonly images: readonly string[];
  readonly hostPorts: readonly HostPort[];
  readonly disks: readonly Disk[];
  readonly schedulingGates: readonly string[];
  /** The pod's controller. */
  readonly owner?: { readonly kind: string; readonly name: string };
  /** The requests that must fit on a node. */
  readonly requests: Amounts;
  /** The requests for scoring, with defaults for those that a container omits. */
  readonly scoredRequests: CpuAndMemory;
  /**
   * The requests for scoring once the pod is on a node. Only then do pod-level requests count, and defaults
   * apply only to resources that neither the pod nor a container requests.
   */
  readonly scoredOnNode: CpuAndMemory;
  readonly gpu?: GpuRequest;
  readonly traffic?: Traffic;
  readonly pulls?: readonly Pull[];
  /** The value of `jobAnnotations.topology`. */
  readonly requiredTopology?: string;
}

/** An immutable view of a pod, created once per Pod object. */
export interface PodView {
  /** The pod, as `namespace/name`. */
  readonly key: string;
  readonly uid: string;
  readonly name: string;
  readonly createdAtMillis: number;
  /** The owner of the pod's job. Defaults to the namespace. */
  readonly tenant: string;
  /** The run time that the user stated, or Infinity if there is none. */
  readonly estimateMillis: number;
  /** The pod's `status.startTime`, or undefined if it has not started. */
  readonly startedAtMillis: number | undefined;
  /** The node that the pod is bound to. */
  readonly nodeName: string | undefined;
  /** Indexes of the node's GPUs that are assigned to the pod. */
  readonly devices: readonly number[];
  /** The node on which preemption is making room for the pod. */
  readonly nominatedNode: string | undefined;
  /** Whether the pod has a deletion timestamp. */
  readonly terminating: boolean;
  /** Names of the pod's PersistentVolumeClaims. */
  readonly claims: readonly string[];
  /** Those of `claims` that belong to generic ephemeral volumes. Absent if there are none. */
  readonly ephemeralClaims?: readonly string[];
  readonly shape: PodShape;
  /** The object or template from which the view was created, for a scheduler in another process. */
  readonly source: Sealed<Pod>;
  /** Set on the cache's entry for pods of a job. Returns those pods as policies see them. */
  readonly listPods?: (() => readonly PodView[]) | undefined;
}

/** Creates pod views and interns their shapes. */
export class PodViews {
  readonly #shapes = new Map<string, PodShape>();
  /** Memoizes views by object identity. */
  readonly #views = new WeakMap<Pod, PodView>();

  of(pod: Pod): PodView {
    return this.#views.getOrInsertComputed(pod, () => this.#viewOf(pod));
  }

  #viewOf(pod: Pod): PodView {
    const { metadata, spec, status } = pod;
    const namespace = metadata.namespace ?? '';
    const estimateSeconds = Number(metadata.annotations?.[jobAnnotations.estimate]);
    const ephemeralClaims = ephemeralClaimsOf(pod);
    return {
      key: `${namespace}/${metadata.name}`,
      uid: metadata.uid,
      name: metadata.name,
      createdAtMillis: Date.parse(metadata.creationTimestamp),
      tenant: metadata.annotations?.[jobAnnotations.tenant] ?? namespace,
      estimateMillis: estimateSeconds > 0 ? estimateSeconds * 1000 : Infinity,
      startedAtMillis: status?.startTime === undefined ? undefined : Date.parse(status.startTime),
      nodeName: spec.nodeName === '' ? undefined : spec.nodeName,
      devices: assignedDevices(metadata),
      nominatedNode: status?.nominatedNodeName === '' ? undefined : status?.nominatedNodeName,
      terminating: metadata.deletionTimestamp !== undefined,
      claims: claimsOf(pod),
      ...(ephemeralClaims.length > 0 && { ephemeralClaims }),
      shape: this.intern(shapeOf(pod)),
      source: new Sealed(pod),
      // V8 copies an object much faster if the copy gets no new field.
      listPods: undefined,
    };
  }

  /** Returns the interned shape that is equal to `shape`. */
  intern(shape: PodShape): PodShape {
    const text = JSON.stringify(shape);
    const cached = this.#shapes.get(text);
    if (cached !== undefined) return cached;
    if (this.#shapes.size >= shapesMax.value) this.#shapes.clear();
    this.#shapes.set(text, shape);
    return shape;
  }
}

/**
 * An API server merges the label keys of affinity terms when it sets a pod's first generation, and later labels must
 * not change them. The pods of a trace may never have been stored.
 */
function affinityOf(pod: Pick<Pod, 'metadata' | 'spec'>): Affinity {
  const { spec } = pod.metadata.generation === undefined ? (withKeysInSelectors(pod) as typeof pod) : pod;
  return spec.affinity ?? {};
}

function shapeOf({ metadata, spec }: Pod): PodShape {
  const { containers, initContainers = [] } = spec;
  const requests = podTotals(spec as unknown as JsonMap, 'requests');
  const amounts = amountsOf(requests);
  const gpu = gpuRequestOf(metadata, amounts);
  const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
  const scoredWith = (defaults: Totals, resources?: PodSpec['resources']): CpuAndMemory => {
    const { milliCpu, memoryBytes } = amountsOf(
      podTotals({ ...spec, resources }, 'requests', { missingDefaults: defaults }),
    );
    return { milliCpu, memoryBytes };
  };
  const scoredRequests = scoredWith(scoringDefaults);
  const { traffic } = parseTraffic(metadata);
  const pullsText = metadata.annotations?.[pullsKey];
  const pulls = pullsText === undefined ? undefined : parsePulls(pullsText);
  const requiredTopology = metadata.annotations?.[jobAnnotations.topology];
  return {
    namespace: metadata.namespace ?? '',
    labels: metadata.labels ?? {},
    priority: spec.priority ?? 0,
    // An extra pod exists only because of a suspicion, which must delete nothing.
    preempts: spec.preemptionPolicy !== 'Never' && originalUidOf({ metadata }) === undefined,
    schedulerName: spec.schedulerName ?? 'default-scheduler',
    nodeSelector: spec.nodeSelector ?? {},
    affinity: affinityOf({ metadata, spec }),
    topologySpreadConstraints: spec.topologySpreadConstraints ?? [],
    tolerations: spec.tolerations ?? [],
    images: pulls?.map(({ name }) => name) ?? [...initContainers, ...containers].map(({ image }) => image),
    hostPorts: hostPortsOf(spec),
    disks: disksOf(spec),
    schedulingGates: (spec.schedulingGates ?? []).map(({ name }) => name),
    ...(owner === undefined ? {} : { owner: { kind: owner.kind, name: owner.name } }),
    requests: amounts,
    scoredRequests,
    // Follows getNonMissingContainerRequests in kube-scheduler's framework/types.go.
    scoredOnNode:
      spec.resources?.requests === undefined
        ? scoredRequests
        : scoredWith(new Map([...scoringDefaults].filter(([name]) => !requests.has(name))), spec.resources),
    ...(gpu === undefined ? {} : { gpu }),
    ...(traffic && { traffic }),
    ...(pulls && { pulls }),
    ...(requiredTopology && { requiredTopology }),
  };
}
