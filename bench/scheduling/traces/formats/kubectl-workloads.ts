/** Finds the gangs and queues of a dump's pods from its workloads, pod groups and queues. */

import type { ClusterDump } from '../../../../sim/manifests/dumps/cluster-dump.ts';
import { isWorkload, type Workload } from '../../../../sim/manifests/dumps/pods.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { jobAnnotations } from '../../../../src/scheduler/jobs/annotations.ts';

const kueueQueueLabel = 'kueue.x-k8s.io/queue-name';
const volcanoGroup = 'scheduling.k8s.io/group-name';
const volcanoQueue = 'volcano.sh/queue-name';
/** The Job controller creates its first pods within this time of the Job's start. */
const firstPodsMillis = 2000;

/** The labels and annotations that name a pod's gang in Kueue, Volcano and the coscheduling plugin. */
const groupKeys = [
  'kueue.x-k8s.io/pod-group-name',
  volcanoGroup,
  'scheduling.volcano.sh/group-name',
  'scheduling.x-k8s.io/pod-group',
  'pod-group.scheduling.sigs.k8s.io',
  'kueue.x-k8s.io/workload',
];

const requiredTopologyKeys = ['kueue.x-k8s.io/podset-required-topology', jobAnnotations.topology];
/** Matches the annotations and fields by which Kueue, Volcano, JobSet and others constrain a placement. */
const placementKey = /topology|affinity|\bnuma|podset-(?:slice|group)|schedulingConstraints|subGroup/i;

/** The fields that are read, of all kinds together. */
export interface DumpedObject extends ApiObject {
  readonly spec: Workload['spec'] & {
    readonly minAvailable?: number;
    readonly minMember?: number;
    readonly schedulingPolicy?: { readonly gang?: { readonly minCount?: number } };
    readonly queue?: string;
    readonly clusterQueue?: string;
  };
  readonly status?: {
    readonly startTime?: string;
    readonly completionTime?: string;
    readonly conditions?: readonly { type: string; status: string; lastTransitionTime?: string }[];
  };
}

/** The gang and the queue of a pod. */
export interface Membership {
  readonly group: string | undefined;
  readonly podCountMin: number | undefined;
  /** The parallelism of the pod's Job. */
  readonly podCountMax: number | undefined;
  readonly queue: string | undefined;
  /** The node label of the domain that the gang must share. */
  readonly topology: string | undefined;
  /** The names of the other constraints on its placement, which a replay does not follow. */
  readonly unusedConstraints: readonly string[];
}

function keyOf(kind: string, { namespace = 'default' }: Pod['metadata'], name: string | undefined): string {
  return `${kind}/${namespace}/${name}`;
}

/** A dump may have a Deployment and its pods, but not the ReplicaSet between them. */
function deploymentKeyOf(metadata: Pod['metadata'], replicaSet: string): string {
  return keyOf('Deployment', metadata, replicaSet.replace(/-[^-]+$/, ''));
}

export class DumpedObjects {
  readonly #objects = new Map<string, DumpedObject>();
  readonly #owners = new Set<string>();

  constructor({ entries }: ClusterDump) {
    for (const { object, isDecoded } of entries) {
      const { kind, metadata } = object;
      this.#objects.set(keyOf(kind, metadata, metadata.name), { spec: {}, ...object });
      if (isDecoded && (kind === 'Pod' || isWorkload(object))) this.#addOwnersOf(object);
    }
  }

  #addOwnersOf({ metadata }: ApiObject): void {
    for (const { kind, name } of metadata.ownerReferences ?? []) {
      this.#owners.add(keyOf(kind, metadata, name));
      if (kind === 'ReplicaSet') this.#owners.add(deploymentKeyOf(metadata, name));
    }
  }

  /** Reports whether the dump has pods or ReplicaSets that stand for the workload. */
  hasDependents({ kind, metadata }: ApiObject): boolean {
    return this.#owners.has(keyOf(kind, metadata, metadata.name));
  }

  isUsed(object: ApiObject): boolean {
    return ['PodGroup', 'LocalQueue'].includes(object.kind) || this.hasDependents(object);
  }

  /** Returns the time since which the pod has waited. A queued or suspended job waits before it has pods. */
  submissionOf(pod: Pod): string {
    const created = pod.metadata.creationTimestamp;
    const owner = this.#ownerOf(pod);
    if (owner?.kind.endsWith('Job') !== true) return created;
    const isQueued = (owner.metadata.labels?.[kueueQueueLabel] ?? owner.spec.tasks) !== undefined;
    const isFirst = Date.parse(created) <= Date.parse(owner.status?.startTime ?? '') + firstPodsMillis;
    return ((isQueued || isFirst) && owner.metadata.creationTimestamp) || created;
  }

  #ownerOf({ metadata }: Pod): DumpedObject | undefined {
    const { kind = '', name } = metadata.ownerReferences?.[0] ?? {};
    return (
      this.#objects.get(keyOf(kind, metadata, name)) ??
      (kind === 'ReplicaSet' ? this.#objects.get(deploymentKeyOf(metadata, name!)) : undefined)
    );
  }

  membershipOf(pod: Pod): Membership {
    const { metadata } = pod;
    const find = (kind: string, name?: string): DumpedObject | undefined =>
      this.#objects.get(keyOf(kind, metadata, name));
    const tags = { ...metadata.annotations, ...metadata.labels };
    const job = find('Job', jobNameOf(pod));
    const localQueue =
      tags[kueueQueueLabel] ?? (job ?? this.#ownerOf(pod))?.metadata.labels?.[kueueQueueLabel];
    // Kueue and Volcano admit all pods of a Job together.
    const isGang = localQueue !== undefined || job?.spec.tasks !== undefined;
    const { schedulingGroup } = pod.spec as { readonly schedulingGroup?: { readonly podGroupName?: string } };
    const named = schedulingGroup?.podGroupName ?? groupKeys.map((key) => tags[key]).find(Boolean);
    const group = named ?? (isGang ? jobNameOf(pod) : undefined);
    const podGroup = find('PodGroup', group)?.spec;
    // The pods of a PodGroup of Kubernetes without `gang` are scheduled one by one.
    const minMember = podGroup?.schedulingPolicy
      ? (podGroup.schedulingPolicy.gang?.minCount ?? 1)
      : podGroup?.minMember;
    const podCountMin =
      Number(tags['kueue.x-k8s.io/pod-group-total-count'] ?? minMember ?? job?.spec.minAvailable) ||
      undefined;
    const owner = job ?? this.#ownerOf(pod);
    const stated = { ...find('PodGroup', group)?.metadata.annotations, ...metadata.annotations };
    return {
      topology: requiredTopologyKeys.map((key) => stated[key]).find(Boolean),
      unusedConstraints: Object.keys({ ...stated, ...podGroup, ...owner?.spec })
        .filter((key) => placementKey.test(key) && !requiredTopologyKeys.includes(key))
        .concat(owner?.spec.template?.spec?.nodeName ? 'nodeName' : []),
      group: podCountMin === 1 ? undefined : group,
      podCountMin,
      podCountMax:
        job?.metadata.labels?.[kueueQueueLabel] === undefined ? undefined : (job.spec.parallelism ?? 1),
      queue:
        tags['kueue.x-k8s.io/cluster-queue-name'] ??
        find('LocalQueue', localQueue)?.spec.clusterQueue ??
        localQueue ??
        podGroup?.queue ??
        job?.spec.queue ??
        tags[volcanoQueue],
    };
  }
}

function jobNameOf({ metadata }: Pod): string | undefined {
  return metadata.ownerReferences?.find(({ kind }) => kind === 'Job')?.name;
}
