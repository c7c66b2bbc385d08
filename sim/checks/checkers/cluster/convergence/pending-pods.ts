import { isNodeSuspect, withoutSuspicion } from '../../../../../src/api/nodes/node-state.ts';
import { isPodActive, isPodTerminal } from '../../../../../src/api/pods/state.ts';
import { isBound, selectedNodeAnnotation } from '../../../../../src/api/storage/binding.ts';
import type { Node } from '../../../../../src/api/types/node.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import { keyOf } from '../../../../../src/client/informer.ts';
import { canProvision, claimObjectsOf, placementProblem } from '../placement.ts';
import type { Placed } from '../scheduling-rules.ts';
import { discrepancy, exemptUntil, type Discrepancy, type Snapshot } from './snapshot.ts';
import { isProvisionable } from './volumes.ts';

/** Only the periodic retry of unschedulable pods repeats a failed write, or ends a useless nomination. */
export const flushMillis = 330_000;
const gangLabel = 'pod-group.scheduling.sigs.k8s.io/name';
/** The volume sources whose conflicts no rule describes. drydock cannot mount them. */
const inlineDisks = ['awsElasticBlockStore', 'gcePersistentDisk', 'iscsi', 'rbd'];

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
      [others, bound]
        .map((all) => all.filter((one) => !isVictim(one)))
        .every((rest) => fits(pod, node, rest, snapshot));
    const free = nodes.find((node) => fitsWithout(node, () => false));
    if (free) yield discrepancy(pod, `is not scheduled although it fits on ${free.metadata.name}`);
    const isLower = (other: Placed): boolean => (other.pod.spec.priority ?? 0) < priority;
    if (free || preemptionPolicy === 'Never' || pod.status?.nominatedNodeName || !others.some(isLower))
      continue;
    const full = nodes.find((node) =>
      fitsWithout(node, (one) => one.node === node.metadata.name && isLower(one)),
    );
    // A pod that fits on a suspect node must wait for it, because a suspicion deletes nothing.
    if (
      full &&
      !nodes.some((node) => isNodeSuspect(node) && fits(pod, withoutSuspicion(node), bound, snapshot))
    )
      yield discrepancy(pod, `has not preempted pods of lower priority on ${full.metadata.name}`);
  }
}

export function* podScheduledDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const pod of snapshot.pods.filter(isPodActive)) {
    const condition = pod.status?.conditions?.find(({ type }) => type === 'PodScheduled');
    const isTried =
      hasKnownRules(pod) && !snapshot.model.hasOwnSchedulingRules && !reservedNodeOf(pod, snapshot);
    if (snapshot.isLive(pod.spec.nodeName) && condition?.status === 'False')
      yield discrepancy(pod, 'is bound but reported as not scheduled');
    else if (pod.spec.nodeName === undefined && isTried && condition?.reason !== 'Unschedulable') {
      yield discrepancy(
        pod,
        'is not reported as unschedulable',
        exemptUntil('exempt-late-pod-condition', retryMillisOf(pod, snapshot)),
      );
    }
  }
}

/** Returns when the scheduler repeats its last failed write of the pod's status, if there was one. */
function retryMillisOf(pod: Pod, { state }: Snapshot): number | undefined {
  const failedAtMillis = state.failedWrites.podStatusAtMillis.get(keyOf(pod)) ?? -Infinity;
  const createdAtMillis = state.history.track(pod.metadata.uid)?.[0]?.atMillis ?? 0;
  return failedAtMillis < createdAtMillis ? undefined : failedAtMillis + flushMillis;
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
    !volumes.some((volume) => inlineDisks.some((source) => source in volume))
  );
}

/** Returns the node on which the scheduler keeps room for an unbound pod: for preemption, or for its volumes. */
function reservedNodeOf(pod: Pod, snapshot: Snapshot): string | undefined {
  // As kube-scheduler does, it also waits for a claim that names a volume but is not bound to it yet.
  const unbound = claimObjectsOf(snapshot.state, pod).filter((claim) => !isBound(claim));
  return (
    pod.status?.nominatedNodeName ??
    unbound.map((claim) => claim.metadata.annotations?.[selectedNodeAnnotation]).find(Boolean)
  );
}

/** Other pods compete for existing volumes, and a cluster may lack the provisioner that a class names. */
function fits(pod: Pod, node: Node, placed: readonly Placed[], snapshot: Snapshot): boolean {
  const { state } = snapshot;
  const unbound = claimObjectsOf(state, pod).filter((claim) => !isBound(claim));
  return (
    placementProblem(state, pod, node, placed) === undefined &&
    unbound.every((claim) => canProvision(state, claim, node)) &&
    unbound.every((claim) => !snapshot.runs('local-path-provisioner') || isProvisionable(claim, state))
  );
}
