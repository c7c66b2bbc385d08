import { isNodeSuspect } from '../../../../../src/api/nodes/node-state.ts';
import { isPodActive, isPodTerminal } from '../../../../../src/api/pods/state.ts';
import { claimsOf, selectedNodeAnnotation } from '../../../../../src/api/storage/binding.ts';
import type { Node } from '../../../../../src/api/types/node.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import type { PersistentVolumeClaim } from '../../../../../src/api/types/storage.ts';
import {
  namespaces,
  persistentVolumeClaims,
  persistentVolumes,
} from '../../../../../src/client/resources.ts';
import {
  hostPortConflict,
  nodeProblem,
  resourceProblem,
  topologyConflict,
  volumeProblem,
  type Placed,
} from '../scheduling-rules.ts';
import { isTerminating, isForeignClaim } from '../../workloads/objects.ts';
import { discrepancy, type Discrepancy, type Snapshot } from './snapshot.ts';
import { isProvisionable } from './volumes.ts';

const gangLabel = 'pod-group.scheduling.sigs.k8s.io/name';
/** The volume sources that do not restrict placement, apart from claims. */
const plainSources = [
  'configMap',
  'downwardAPI',
  'emptyDir',
  'ephemeral',
  'hostPath',
  'persistentVolumeClaim',
  'projected',
  'secret',
];

/** A pod is unscheduled only if it fits on no node, even after preemption. */
export function* pendingPodDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  const pending = snapshot.pods.filter((pod) => pod.spec.nodeName === undefined && isPodActive(pod));
  if (pending.length === 0 || snapshot.model.hasOwnSchedulingRules) return;
  const placed = snapshot.pods.flatMap((pod) => {
    const node = isPodTerminal(pod) ? undefined : (pod.spec.nodeName ?? reservedNodeOf(pod, snapshot));
    return node === undefined ? [] : [{ pod, node }];
  });
  const nodes = [...snapshot.nodes.values()];
  for (const pod of pending.filter(hasKnownRules)) {
    const { priority = 0, preemptionPolicy } = pod.spec;
    const others = placed.filter((other) => other.pod !== pod);
    const bound = others.filter((other) => other.pod.spec.nodeName !== undefined);
    const fitsWithout = (node: Node, isVictim: (other: Placed) => boolean): boolean =>
      [others, bound].every((some) =>
        fits(
          pod,
          node,
          some.filter((other) => !isVictim(other)),
          snapshot,
        ),
      );
    const free = nodes.find((node) => fitsWithout(node, () => false));
    if (free !== undefined) {
      yield discrepancy(pod, `is not scheduled although it fits on ${free.metadata.name}`);
      continue;
    }
    if (fitsOnSuspectNode(pod, bound, snapshot)) continue;
    const isLower = (other: Placed): boolean => (other.pod.spec.priority ?? 0) < priority;
    const mayPreempt =
      preemptionPolicy !== 'Never' && pod.status?.nominatedNodeName === undefined && others.some(isLower);
    const preemptable = mayPreempt
      ? nodes.find((node) =>
          fitsWithout(node, (other) => other.node === node.metadata.name && isLower(other)),
        )
      : undefined;
    if (preemptable !== undefined)
      yield discrepancy(pod, `has not preempted pods of lower priority on ${preemptable.metadata.name}`);
  }
}

/** Such a pod must wait instead of preempting, because a suspicion deletes nothing. */
function fitsOnSuspectNode(pod: Pod, bound: readonly Placed[], snapshot: Snapshot): boolean {
  return [...snapshot.nodes.values()]
    .filter(isNodeSuspect)
    .some((node) => fits(pod, { ...node, status: { ...node.status, conditions: [] } }, bound, snapshot));
}

/** Reports whether a bound pod's replacement certainly fits on another node. */
export function fitsElsewhere(pod: Pod, snapshot: Snapshot): boolean {
  const others = snapshot.pods
    .filter((one) => one !== pod)
    .map((one) => ({ pod: one, node: one.spec.nodeName ?? '' }));
  const wasScheduled =
    snapshot.state.history.track<Pod>(pod.metadata.uid)?.[0]?.object.spec.nodeName === undefined;
  return (
    wasScheduled &&
    hasKnownRules(pod) &&
    [...snapshot.nodes].some(
      ([name, node]) => name !== pod.spec.nodeName && fits(pod, node, others, snapshot),
    )
  );
}

export function hasKnownRules({ metadata, spec }: Pod): boolean {
  const {
    schedulerName = 'default-scheduler',
    schedulingGates = [],
    resourceClaims = [],
    volumes = [],
  } = spec;
  return (
    schedulerName === 'default-scheduler' &&
    schedulingGates.length + resourceClaims.length === 0 &&
    metadata.labels?.[gangLabel] === undefined &&
    volumes.every((volume) => plainSources.some((source) => source in volume))
  );
}

/** Returns the node on which the scheduler keeps room for an unbound pod: for preemption, or for its volumes. */
function reservedNodeOf(pod: Pod, snapshot: Snapshot): string | undefined {
  const unbound = claimObjectsOf(pod, snapshot).filter((claim) => claim?.spec.volumeName === undefined);
  return (
    pod.status?.nominatedNodeName ??
    unbound.map((claim) => claim?.metadata.annotations?.[selectedNodeAnnotation]).find(Boolean)
  );
}

function claimObjectsOf(pod: Pod, { state }: Snapshot): readonly (PersistentVolumeClaim | undefined)[] {
  return claimsOf(pod).map((name) => state.get(persistentVolumeClaims, pod.metadata.namespace, name));
}

function fits(pod: Pod, node: Node, placed: readonly Placed[], snapshot: Snapshot): boolean {
  const { name } = node.metadata;
  if (nodeProblem(pod, node) !== undefined) return false;
  const neighbours = {
    nodes: snapshot.nodes,
    certain: placed,
    earlier: placed,
    possible: () => placed,
    namespaceLabels: (namespace: string) =>
      snapshot.state.get(namespaces, undefined, namespace)?.metadata.labels,
  };
  const onNode = placed.filter((other) => other.node === name).map((other) => other.pod);
  return (
    resourceProblem(pod, node, onNode) === undefined &&
    (hostPortConflict(pod, name, placed) ?? topologyConflict(pod, node, neighbours)) === undefined &&
    claimObjectsOf(pod, snapshot).every(
      (claim) =>
        claim !== undefined && !isForeignClaim(pod, claim) && isUsable(claim, node, placed, snapshot),
    )
  );
}

/** Reports whether the claim is certainly usable on the node. */
function isUsable(
  claim: PersistentVolumeClaim,
  node: Node,
  placed: readonly Placed[],
  snapshot: Snapshot,
): boolean {
  const { metadata, spec, status } = claim;
  const isUser = ({ pod }: Placed): boolean =>
    pod.metadata.namespace === metadata.namespace && claimsOf(pod).includes(metadata.name);
  if (
    isTerminating(claim) ||
    (spec.accessModes?.includes('ReadWriteOncePod') === true && placed.some(isUser))
  )
    return false;
  if (spec.volumeName === undefined) {
    const selected = metadata.annotations?.[selectedNodeAnnotation] ?? node.metadata.name;
    return selected === node.metadata.name && isProvisionable(claim, snapshot);
  }
  const volume = snapshot.state.get(persistentVolumes, undefined, spec.volumeName);
  if (volume === undefined || status?.phase !== 'Bound' || volume.spec.csi !== undefined) return false;
  const hasZone = Object.keys(volume.metadata.labels ?? {}).some((key) => /\/(zone|region)$/.test(key));
  return !hasZone && volumeProblem(volume, node) === undefined;
}
