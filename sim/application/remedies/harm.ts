/** Decides which remedies must not be offered, as patches or as advice, because no run would show their harm. */

import { fieldAt } from '../../manifests/fields.ts';
import { namespaceOf, titleOf } from '../../manifests/manifest.ts';
import { specOf, type Workload } from '../../manifests/workloads.ts';
import { blamedWorkload } from '../findings/classify.ts';
import type { Finding } from '../findings/finding.ts';
import { singletonOf } from '../guesses/trait.ts';
import type { TestPlan } from '../plan-application.ts';
import { nameOf, type ConditionalPatch } from './patch.ts';

/** If a patch must not be offered for the finding, this returns the advice that replaces it. */
export function objectionTo(
  { risk }: ConditionalPatch,
  finding: Finding,
  plan: TestPlan,
): string | undefined {
  if (risk === 'loosens-policy' && finding.basis === 'inferred')
    return 'confirm or correct the guess before you loosen a policy for it';
  const workload = blamedWorkload(finding, plan);
  if (risk !== 'adds-pod' || workload === undefined) return undefined;
  const reason = whyNoSecondPod(workload, plan);
  const scaler = plan.scalers.find(
    (one) =>
      (one.metadata.namespace ?? workload.namespace) === workload.namespace &&
      fieldAt(one, 'spec', 'scaleTargetRef', 'name') === nameOf(workload),
  );
  if (reason === undefined && scaler !== undefined && finding.cause === 'single-replica')
    return `if two pods may run at once, raise the minimum of ${titleOf(scaler)} to 2; do not set replicas, which each deployment would reset`;
  if (reason === undefined && workload.manifest.renderedBy === 'helm' && finding.cause === 'single-replica')
    return "if two pods may run at once, set 2 replicas and a PodDisruptionBudget in the chart's values; do not patch the rendered object, because the chart may derive settings such as leader election from that value";
  return (
    reason &&
    `do not just add a pod, because ${reason}; use the application's own mode for high availability, or accept this in a baseline`
  );
}

function whyNoSecondPod(workload: Workload, { traits, manifests }: TestPlan): string | undefined {
  const { kind, spec, namespace } = workload;
  const hasHostPort = spec.containers.some(({ ports = [] }) =>
    ports.some(({ hostPort }) => Boolean(hostPort)),
  );
  if (kind === 'DaemonSet' && (hasHostPort || spec.hostNetwork === true))
    return 'two pods cannot bind the same port of a node';
  const isCapped = manifests.some(
    (one) =>
      namespaceOf(one) === namespace &&
      fieldAt(specOf(one), 'scaleTargetRef', 'name') === nameOf(workload) &&
      (specOf(one)['maxReplicas'] ?? specOf(one)['maxReplicaCount']) === 1,
  );
  return isCapped ? 'its autoscaler allows only one' : singletonOf(workload, traits)?.evidence;
}
