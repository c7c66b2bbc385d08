import { equalJson } from '../../../../src/api/formats/json.ts';
import { isNodeReady, isNodeSuspect, suspectConditionType } from '../../../../src/api/nodes/node-state.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { configMaps, nodes, pods } from '../../../../src/client/resources.ts';
import { isKind } from '../../../cluster/cluster-state.ts';
import { isFromControlPlane } from '../control-plane-users.ts';
import { checkUnreadyPod } from '../cluster/node-rules.ts';
import { WorkloadChecker, type Problem, type Write } from '../workloads/workload-checker.ts';

/** After this time without faults, a kubelet renews its Lease regularly. */
const calmMillisMin = 5000;

/**
 * Checks that a suspicion changes no Ready condition and deletes no pod, and that a server writes a Node only to begin
 * or end one. `justified-deletions` covers the controllers, for which a suspicion is never a reason.
 */
export class SuspicionHarmless extends WorkloadChecker {
  readonly name = 'suspicion-harmless';

  protected check(write: Write): Problem {
    const { object, previous, request, state } = write;
    const isFromServer = state.contacts.at(request.sentAtMillis)?.servers.has(request.host) === true;
    if (previous === undefined || !isFromServer) return undefined;
    if (isKind(object, pods)) return checkPod(write as Write<Pod>);
    if (!isKind(object, nodes)) return undefined;
    this.exercised ||= isNodeSuspect(object);
    return isFromControlPlane(request)
      ? checkGrace(write as Write<Node>)
      : checkMark(object, previous as Node);
  }
}

function checkMark(node: Node, previous: Node): Problem {
  const { name } = node.metadata;
  if (isNodeSuspect(node) === isNodeSuspect(previous)) return `wrote ${name} without changing its suspicion`;
  const restOf = ({ spec, status }: Node): unknown => [
    spec,
    Object.fromEntries(
      (status?.conditions ?? []).flatMap((one) =>
        one.type === suspectConditionType ? [] : [[one.type, one]],
      ),
    ),
  ];
  return equalJson(restOf(node), restOf(previous)) ? undefined : `changed more than the suspicion of ${name}`;
}

/** A node that was sound half a grace period ago has renewed its Lease within the whole one. */
function checkGrace({ object: node, previous, request, view, state: { contacts } }: Write<Node>): Problem {
  if (isNodeReady(node) || !isNodeReady(previous!)) return undefined;
  const { name } = node.metadata;
  const timing = contacts.at(request.sentAtMillis)!.timing.controllers;
  const isSet = view
    .tracks(configMaps)
    .flat()
    .some(({ object }) => object.data?.['grace-period'] !== undefined);
  const graceMillis = isSet ? timing.nodeMonitorGraceMillisMin : timing.nodeMonitorGraceMillis;
  const calmMillis = contacts.heldMillis(
    request.sentAtMillis + request.clockDriftMillis - graceMillis / 2,
    ({ agents, servers }) => [agents.get(name), ...servers.values()].every((one) => one === 'sound'),
  );
  return isNodeSuspect(node) && calmMillis > calmMillisMin
    ? `marked the suspect node ${name} as not Ready within its grace period`
    : undefined;
}

function checkPod(write: Write<Pod>): Problem {
  const isDeletedByServer = write.isDeletion && !isFromControlPlane(write.request);
  return isDeletedByServer ? `deleted the pod ${write.object.metadata.name}` : checkUnreadyPod(write);
}
