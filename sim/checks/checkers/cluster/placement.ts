/** Decides where a pod may run, without the scheduler's plugins. */

import { matchesLabelSelector } from '../../../../src/api/meta/selector.ts';
import { storageClassOf } from '../../../../src/api/kinds/volumes.ts';
import {
  claimsOf,
  hasRoomFor,
  isBound,
  noProvisioner,
  selectedNodeAnnotation,
} from '../../../../src/api/storage/binding.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import type { PersistentVolumeClaim } from '../../../../src/api/types/storage.ts';
import * as resources from '../../../../src/client/resources.ts';
import type { ClusterState } from '../../../cluster/cluster-state.ts';
import { isForeignClaim, isTerminating, sumOf } from '../workloads/objects.ts';
import * as rules from './scheduling-rules.ts';
import { mayBind } from './volume-matching.ts';

export const gpuKeys = {
  count: 'alibabacloud.com/gpu-count',
  milli: 'alibabacloud.com/gpu-milli',
  index: 'alibabacloud.com/gpu-index',
};

type Others = readonly rules.Placed[];
/** The store, or the caches of one process. */
export type Objects = Pick<ClusterState, 'get' | 'list'>;

/** Returns why the pod must not run on the node beside `others`. */
export function placementProblem(
  objects: Objects,
  pod: Pod,
  node: Node,
  others: Others,
  ignoresSkew = false,
): string | undefined {
  const { name } = node.metadata;
  return (
    capacityProblem(pod, node, others) ??
    rules.hostPortConflict(pod, name, others)?.problem ??
    claimsOf(pod)
      .map((claim) => claimProblem(objects, claim, pod, node, others))
      .find(Boolean) ??
    limitProblem(objects, pod, name, others) ??
    rules.topologyConflict(pod, node, {
      nodes: new Map(objects.list(resources.nodes).map((each) => [each.metadata.name, each])),
      certain: others,
      earlier: others,
      possible: () => others,
      namespaceLabels: (one) => objects.get(resources.namespaces, undefined, one)?.metadata.labels ?? {},
      ignoresSkew,
    })?.problem
  );
}

/** Checks only the node's own constraints, its resources and its shared GPUs. */
export function capacityProblem(pod: Pod, node: Node, others: Others): string | undefined {
  const neighbours = others.filter((other) => other.node === node.metadata.name).map((other) => other.pod);
  return (
    rules.nodeProblem(pod, node) ??
    rules.resourceProblem(pod, node, neighbours) ??
    (gpuMilliOf(pod) > 0 && freeDevice(pod, node, others) === undefined ? 'no GPU has room' : undefined)
  );
}

const gpuMilliOf = ({ metadata }: Pod): number => Number(metadata.annotations?.[gpuKeys.milli] ?? 0);
const deviceOf = ({ metadata }: Pod): string | undefined => metadata.annotations?.[gpuKeys.index];

/** Returns the first GPU with room for the pod. If the pod has been assigned one, no other counts. */
export function freeDevice(pod: Pod, node: Node, others: Others): string | undefined {
  const all = Array.from({ length: Number(node.status?.allocatable?.[gpuKeys.count]) }, (_, i) => `${i}`);
  const users = others.flatMap((other) => (other.node === node.metadata.name ? other.pod : []));
  const usedOf = (device: string) => sumOf(users, (one) => (deviceOf(one) === device ? gpuMilliOf(one) : 0));
  // A pod that another scheduler has bound takes a whole GPU without naming it.
  const unnamed = users.filter((one) => !deviceOf(one) && gpuMilliOf(one) === 1000);
  const hasUnused = all.filter((device) => usedOf(device) === 0).length > unnamed.length;
  return all
    .filter((device) => (deviceOf(pod) ?? device) === device && (hasUnused || usedOf(device) > 0))
    .find((device) => usedOf(device) + gpuMilliOf(pod) <= 1000);
}

export function withDevice(pod: Pod, device = ''): Pod {
  const annotations = { ...pod.metadata.annotations, [gpuKeys.index]: device };
  return { ...pod, metadata: { ...pod.metadata, annotations } };
}

export function claimObjectsOf(objects: Objects, pod: Pod): readonly PersistentVolumeClaim[] {
  const { namespace } = pod.metadata;
  return claimsOf(pod).flatMap(
    (name) => objects.get(resources.persistentVolumeClaims, namespace, name) ?? [],
  );
}

export const volumeOf = (objects: Objects, { spec }: PersistentVolumeClaim) =>
  objects.get(resources.persistentVolumes, undefined, spec.volumeName ?? '');
export const classOf = (objects: Objects, claim: PersistentVolumeClaim) =>
  objects.get(resources.storageClasses, undefined, storageClassOf(claim));

function claimProblem(objects: Objects, name: string, pod: Pod, node: Node, others: Others) {
  const claim = objects.get(resources.persistentVolumeClaims, pod.metadata.namespace, name);
  if (!claim || isTerminating(claim) || claim.status?.phase === 'Lost' || isForeignClaim(pod, claim))
    return `the claim ${name} is missing, terminating, lost or owned by another pod`;
  const isUser = (one: rules.Placed) =>
    claimObjectsOf(objects, one.pod).includes(claim) && objects.get(resources.nodes, undefined, one.node);
  if (claim.spec.accessModes?.includes('ReadWriteOncePod') && others.some(isUser))
    return `another pod uses the claim ${name}`;
  const volume = volumeOf(objects, claim);
  if (volume !== undefined && isBound(claim))
    return rules.volumeProblem(volume, node) ?? rules.zoneProblem(volume, node);
  if (claim.spec.volumeName || classOf(objects, claim)?.volumeBindingMode !== 'WaitForFirstConsumer')
    return `the claim ${name} has no volume`;
  const selected = claim.metadata.annotations?.[selectedNodeAnnotation] ?? node.metadata.name;
  if (selected !== node.metadata.name) return `the claim ${name} is being provisioned for ${selected}`;
  const matching = objects.list(resources.persistentVolumes).filter((one) => mayBind(one, claim));
  return canProvision(objects, claim, node) || matching.some((one) => !rules.volumeProblem(one, node))
    ? undefined
    : `the claim ${name} can get no volume there`;
}

export function canProvision(objects: Objects, claim: PersistentVolumeClaim, { metadata }: Node): boolean {
  const { provisioner = noProvisioner, allowedTopologies = [] } = classOf(objects, claim) ?? {};
  const isAllowed = allowedTopologies.some(({ matchLabelExpressions = [] }) =>
    matchLabelExpressions.every(({ key, values }) => values.includes(metadata.labels?.[key] ?? '')),
  );
  const hasRoom =
    objects.get(resources.csiDrivers, undefined, provisioner)?.spec.storageCapacity !== true ||
    objects
      .list(resources.csiStorageCapacities)
      .some(
        (one) =>
          one.nodeTopology &&
          matchesLabelSelector(one.nodeTopology, metadata.labels) &&
          hasRoomFor(claim, one),
      );
  return provisioner !== noProvisioner && hasRoom && (isAllowed || allowedTopologies.length === 0);
}

function limitProblem(objects: Objects, pod: Pod, node: string, others: Others): string | undefined {
  for (const { name, allocatable } of objects.get(resources.csiNodes, undefined, node)?.spec.drivers ?? []) {
    const disksOf = (user: Pod): string[] =>
      claimObjectsOf(objects, user).flatMap((claim) => {
        const csi = volumeOf(objects, claim)?.spec.csi;
        const driver = claim.spec.volumeName ? csi?.driver : classOf(objects, claim)?.provisioner;
        return driver === name ? (csi?.volumeHandle ?? claim.metadata.uid) : [];
      });
    const attached = new Set(others.flatMap((other) => (other.node === node ? disksOf(other.pod) : [])));
    if (
      new Set([...attached, ...disksOf(pod)]).size > Math.max(attached.size, allocatable?.count ?? Infinity)
    )
      return `the node has too many volumes of ${name}`;
  }
  return undefined;
}
