import { isPodActive, isPodReady } from '../../../../src/api/pods/state.ts';
import type { ReplicaSet } from '../../../../src/api/types/apps.ts';
import type { ReplicationController } from '../../../../src/api/types/core.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { pods, replicaSets, replicationControllers } from '../../../../src/client/resources.ts';
import { isKind } from '../../../cluster/cluster-state.ts';
import { countedPods, isExtra, originalOf } from './extra-pods.ts';
import { replicasOf } from './objects.ts';
import { checkDeletionOrder, checkPodWrite, type PodDecision } from './pod-decision.ts';
import { isFrom, WorkloadChecker, type Problem, type Write } from './workload-checker.ts';

type Owner = ReplicaSet | ReplicationController;

/** A pod and its extra pods are one replica, within which `extra-pods-justified` checks creations and deletions. */
export class ReplicaCounts extends WorkloadChecker {
  readonly name = 'replica-counts';

  protected check(write: Write): Problem {
    const { object, previous, isDeletion, request } = write;
    if ((previous !== undefined && !isDeletion) || !isKind(object, pods)) return undefined;
    if (!isFrom(request, 'replicaset-controller', 'replication-controller')) return undefined;
    this.exercised = true;
    const owners = isFrom(request, 'replicaset-controller') ? replicaSets : replicationControllers;
    return checkPodWrite<Owner>(write as Write<Pod>, owners, checkCreation, checkDeletion);
  }
}

function checkCreation(decision: PodDecision<Owner>): Problem {
  const replicas = replicasOf(decision.owner);
  const { length } = countedPods(decision.siblings);
  if (isExtra(decision.pod)) return undefined;
  return length < replicas ? undefined : `already has ${length} active pods for ${replicas} replicas`;
}

function checkDeletion(decision: PodDecision<Owner>): Problem {
  const replicas = replicasOf(decision.owner);
  const active = decision.siblings.filter(isPodActive);
  if (!active.includes(decision.pod)) return 'does not have it among its active pods';
  if (originalOf(decision.pod, active) ?? active.find((one) => originalOf(one, [decision.pod])))
    return undefined;
  const counted = countedPods(active);
  // A pod that is ready but not yet available goes before the available ones, whatever its cost.
  const { pod, owner, view } = decision;
  const mayBeWaiting = isPodReady(pod) && view.mayBeUnavailable(pod, owner.spec.minReadySeconds);
  return counted.length <= replicas
    ? `has only ${counted.length} active pods for ${replicas} replicas`
    : checkDeletionOrder(decision.pod, counted, replicas, !mayBeWaiting);
}
