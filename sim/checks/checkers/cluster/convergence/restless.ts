import { tolerates } from '../../../../../src/api/nodes/toleration.ts';
import { allContainers, allContainerStatuses } from '../../../../../src/api/pods/all-containers.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import { cronJobs, horizontalPodAutoscalers, jobs } from '../../../../../src/client/resources.ts';
import { behaviourOf, mayExit } from './containers.ts';
import { isFinished } from './jobs.ts';
import type { Snapshot } from './snapshot.ts';

/**
 * Returns the namespaces that may legitimately keep changing, because of running Jobs, CronJobs, autoscalers or
 * failing pods. If there is one, so may volumes, which have no namespace, and their cleanup pods.
 */
export function restlessNamespaces(snapshot: Snapshot): ReadonlySet<string | undefined> {
  const { state } = snapshot;
  const sources = [
    ...state.list(jobs).filter((job) => !isFinished(job) && job.spec.suspend !== true),
    ...state.list(cronJobs).filter(({ spec }) => spec.suspend !== true),
    ...state.list(horizontalPodAutoscalers),
    // Such a policy may start or preempt any pod at any time.
    ...(snapshot.model.hasOwnSchedulingRules ? snapshot.pods : []),
    ...snapshot.pods.filter((pod) => keepsFailing(pod, snapshot) || keepsBeingEvicted(pod, snapshot)),
  ];
  const namespaces = sources.map(({ metadata }) => metadata.namespace);
  return new Set(namespaces.length === 0 ? [] : [...namespaces, undefined, 'kube-system']);
}

function keepsFailing(pod: Pod, snapshot: Snapshot): boolean {
  const statuses = allContainerStatuses(pod.status);
  // A controller replaces a pod that the kubelet has rejected, and the replacement may name the same node.
  if (pod.status?.phase === 'Failed' && pod.status.reason !== undefined) return true;
  return allContainers(pod.spec).some((container) => {
    const status = statuses.find(({ name }) => name === container.name);
    const { memory, fail } = behaviourOf(pod, container, snapshot) ?? {};
    if (memory !== undefined || fail?.pull !== undefined || status?.state?.waiting?.message !== undefined)
      return true;
    return (status?.restartCount ?? 0) > 0 && mayExit(pod, container, snapshot);
  });
}

/** A pod that tolerates a live node's NoExecute taint for a limited time may be scheduled there again each time. */
function keepsBeingEvicted({ spec: { tolerations = [] } }: Pod, snapshot: Snapshot): boolean {
  const limited = tolerations.filter(({ tolerationSeconds }) => tolerationSeconds !== undefined);
  return [...snapshot.nodes.values()]
    .filter(({ metadata }) => snapshot.isLive(metadata.name))
    .flatMap(({ spec }) => spec?.taints ?? [])
    .some((taint) => taint.effect === 'NoExecute' && limited.some((one) => tolerates(one, taint)));
}
