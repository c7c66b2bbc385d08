import { isSidecar } from '../../../src/api/pods/all-containers.ts';
import type { HorizontalPodAutoscaler } from '../../../src/api/types/autoscaling.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { horizontalPodAutoscalers, pods } from '../../../src/client/resources.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import { blame, type Cause } from '../../cluster/service-report.ts';

/**
 * Returns the autoscalers whose status reports that they cannot scale. `isQuiet` is set if the pods have run for long
 * enough to have metrics.
 */
export function autoscalerCauses(state: ClusterState, isQuiet: boolean): readonly Cause[] {
  return state.list(horizontalPodAutoscalers).flatMap((autoscaler) =>
    (autoscaler.status?.conditions ?? []).flatMap(({ reason = '', message = '' }) => {
      const problem = problemOf(autoscaler, { reason, message }, state, isQuiet);
      if (problem === undefined) return [];
      const { severity, ...rest } = problem;
      const cause = `autoscaler ${autoscaler.metadata.name} cannot scale: ${problem.cause}`;
      return { ...blame(autoscaler, { ...rest, reason: 'autoscaler', cause }), severity };
    }),
  );
}

/** A condition can be one period old, so an error is confirmed against the current objects. */
function problemOf(
  { metadata: { namespace }, spec }: HorizontalPodAutoscaler,
  { reason, message }: { readonly reason: string; readonly message: string },
  state: ClusterState,
  isQuiet: boolean,
): Pick<Cause, 'severity' | 'cause' | 'remedy' | 'details'> | undefined {
  const { apiVersion = '', kind, name } = spec.scaleTargetRef;
  const target = state.get({ group: 'apps', kind }, namespace, name);
  if (reason === 'FailedGetScale') {
    // Another system may provide a target of another kind.
    const isBuiltIn = /^(?:Deployment|(?:Stateful|Replica|Daemon)Set)$/i.test(kind);
    const isPermanent = target === undefined || kind === 'DaemonSet' || !apiVersion.startsWith('apps/');
    if (!isBuiltIn || !isPermanent) return undefined;
    const isMissing = target === undefined && ['Deployment', 'StatefulSet', 'ReplicaSet'].includes(kind);
    return {
      severity: 'error',
      cause: message,
      remedy: 'correct its scaleTargetRef',
      details: { isMissing },
    };
  }
  const lacksMetric = reason.endsWith('ResourceMetric');
  const [missing] = (lacksMetric ? state.list(pods) : [])
    .filter((pod) => pod.metadata.deletionTimestamp === undefined && workloadOf(pod, state) === target)
    .flatMap((pod) => missingRequests(spec, pod));
  if (missing !== undefined)
    return {
      severity: 'error',
      cause: `container ${missing.container} of ${name} has no ${missing.resource} request, so the utilization is unknown`,
      remedy: `give every container a ${missing.resource} request, or use a ContainerResource metric`,
    };
  if (!isQuiet) return undefined;
  if (reason === 'TooManyReplicas')
    return { severity: 'warning', cause: message, remedy: 'raise maxReplicas' };
  // The simulation has no custom or external metrics, so their absence is not a fault.
  return lacksMetric
    ? { severity: 'warning', cause: message, remedy: 'use a metric that the pods have' }
    : undefined;
}

/** Returns the requests that the pod lacks, although a utilization target is relative to them. */
function missingRequests(
  { metrics = [] }: HorizontalPodAutoscaler['spec'],
  { spec }: Pod,
): readonly { readonly container: string; readonly resource: string }[] {
  const containers = [...spec.containers, ...(spec.initContainers ?? []).filter(isSidecar)];
  return metrics.flatMap(({ resource, containerResource }) => {
    const source = resource ?? containerResource;
    if (source?.target.averageUtilization === undefined) return [];
    return containers
      .filter(({ name }) => containerResource === undefined || containerResource.container === name)
      .filter(({ resources }) => resources?.requests?.[source.name] === undefined)
      .map(({ name }) => ({ container: name, resource: source.name }));
  });
}
