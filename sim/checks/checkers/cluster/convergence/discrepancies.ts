import { budgetDiscrepancies } from './budgets.ts';
import { containerDiscrepancies } from './containers.ts';
import { daemonSetDiscrepancies } from './daemon-sets.ts';
import { deletionDiscrepancies } from './deletions.ts';
import { deploymentDiscrepancies } from './deployments.ts';
import { jobDiscrepancies } from './jobs.ts';
import { nodeDiscrepancies } from './nodes.ts';
import { pendingPodDiscrepancies } from './pending-pods.ts';
import { replicaSetDiscrepancies } from './replica-sets.ts';
import { serviceDiscrepancies } from './services.ts';
import type { Discrepancy, Snapshot } from './snapshot.ts';
import { statefulSetDiscrepancies } from './stateful-sets.ts';
import { volumeDiscrepancies } from './volumes.ts';

/**
 * Each rule compares objects with their direct inputs, so that a workload is not blamed for pods that cannot be
 * scheduled or do not become ready. Likely causes come before their effects.
 */
const rules = [
  nodeDiscrepancies,
  containerDiscrepancies,
  pendingPodDiscrepancies,
  volumeDiscrepancies,
  replicaSetDiscrepancies,
  deploymentDiscrepancies,
  statefulSetDiscrepancies,
  daemonSetDiscrepancies,
  jobDiscrepancies,
  serviceDiscrepancies,
  budgetDiscrepancies,
  deletionDiscrepancies,
];

export function discrepanciesOf(snapshot: Snapshot): readonly Discrepancy[] {
  return rules.flatMap((rule) => [...rule(snapshot)]);
}
