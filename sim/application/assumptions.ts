/** What `drydock sim test` assumes about the user's cluster, and which faults it leaves out. */

import { mapOf } from '../../src/api/formats/json.ts';
import { matchesLabelSelector } from '../../src/api/meta/selector.ts';
import { namespaceOf, type Manifest } from '../manifests/manifest.ts';
import { managedTimes } from '../cluster/cloud/cloud.ts';
import { specOf, type Workload } from '../manifests/workloads.ts';
import { reclaimDefaults } from '../scenario/actions/reclaim.ts';
import type { Application, FaultKind } from './application.ts';
import { needsOwnNode, type ClusterOverrides } from './fit-cluster.ts';
import { spotNodesOf, whyInapplicable } from './trials.ts';

export interface Assumption {
  readonly topic:
    | 'failover'
    | 'start'
    | 'stand-in'
    | 'input'
    | 'budget'
    | 'pod-times'
    | 'capacity'
    | 'spare-node'
    | 'disks'
    | 'single-writer'
    | 'spot'
    | 'held-rollout'
    | 'route'
    | 'role'
    | 'quorum'
    | 'clients'
    | 'dependency'
    | 'reference'
    | 'container';
  readonly text: string;
}

export interface SkippedFault {
  readonly fault: FaultKind;
  readonly reason: string;
}

export function skippedFaultsOf(application: Application): readonly SkippedFault[] {
  return application.settings.faults.flatMap((fault) => {
    const reason = whyInapplicable(application, fault);
    return reason === undefined ? [] : { fault, reason };
  });
}

export function* assumptionsOf(
  application: Application,
  workloads: readonly Workload[],
  { hasExportedNodes = false, ...overrides }: ClusterOverrides & { readonly hasExportedNodes?: boolean },
): Iterable<Assumption> {
  const { createSandbox, removeSandbox, pull, attach, detach } = managedTimes;
  yield {
    topic: 'pod-times',
    text: `A pod takes ${createSandbox} to create and ${removeSandbox} to remove, and an image ${pull} to pull. Every image exists and needs no credentials.`,
  };
  if (hasExportedNodes)
    yield { topic: 'capacity', text: 'The exported nodes run only the pods of these manifests.' };
  else if (Object.keys(overrides.capacity).length === 0)
    yield { topic: 'capacity', text: 'Every node has room for all pods; use --node-capacity to test yours.' };
  for (const { manifest, replicas } of overrides.nodes === undefined && !hasExportedNodes
    ? workloads.filter(needsSpareNode)
    : [])
    yield {
      topic: 'spare-node',
      text: `A rollout of ${manifest.object.metadata.name} needs ${replicas + 1} nodes, because its pods cannot share one; use --nodes to test yours.`,
    };
  for (const { manifest } of workloads.filter(isHeld))
    yield {
      topic: 'held-rollout',
      text: `A rollout does not replace all pods of ${manifest.object.metadata.name}, because it is paused, partitioned or OnDelete.`,
    };
  if (workloads.some(hasClaims))
    yield {
      topic: 'disks',
      text: `A disk stays in its zone and serves one node. It takes ${attach} to attach and ${detach} to detach.`,
    };
  for (const service of application.exposure.singleWriterServices)
    yield {
      topic: 'single-writer',
      text: `${service} may be down during a rollout, because a pod must release its disk before it is replaced.`,
    };
  if (spotNodesOf(application).length > 0)
    yield {
      topic: 'spot',
      text: `Spot nodes are reclaimed together, with ${reclaimDefaults.notice} of notice, and replaced after ${reclaimDefaults.for}.`,
    };
}

/** Without a budget, the result of a drain depends on the assumed times. */
export function budgetAssumptions(
  workloads: readonly Workload[],
  manifests: readonly Manifest[],
): readonly Assumption[] {
  const budgets = manifests.filter(({ object }) => object.kind === 'PodDisruptionBudget');
  const isCovered = ({ namespace, labels }: Workload): boolean =>
    budgets.some(
      (one) => namespaceOf(one) === namespace && matchesLabelSelector(mapOf(specOf(one)['selector']), labels),
    );
  return workloads
    .filter((one) => one.replicas > 1 && one.spec.restartPolicy === 'Always' && !isCovered(one))
    .map(({ manifest }) => ({
      topic: 'budget',
      text: `${manifest.object.metadata.name} has no PodDisruptionBudget, so it survives a node upgrade only if its pods start faster than nodes drain.`,
    }));
}

function isHeld({ manifest }: Workload): boolean {
  const { paused, updateStrategy } = specOf(manifest);
  const { type, rollingUpdate } = mapOf(updateStrategy);
  return paused === true || type === 'OnDelete' || Number(mapOf(rollingUpdate)['partition']) > 0;
}

export function hasClaims({ manifest, spec: { volumes = [] } }: Workload): boolean {
  return (
    'volumeClaimTemplates' in specOf(manifest) ||
    volumes.some((volume) => 'persistentVolumeClaim' in volume || 'ephemeral' in volume)
  );
}

/** Reports whether a rollout has to add a pod on another node before it may remove one. */
function needsSpareNode({ kind, manifest, spec, replicas }: Workload): boolean {
  const { type, rollingUpdate } = mapOf(specOf(manifest)['strategy']);
  const { maxUnavailable = '25%', maxSurge = '25%' } = mapOf(rollingUpdate);
  const count = (value: unknown): number =>
    typeof value === 'string' ? (Number.parseInt(value) * replicas) / 100 : Number(value);
  return (
    kind === 'Deployment' &&
    type !== 'Recreate' &&
    needsOwnNode(spec) &&
    count(maxUnavailable) < 1 &&
    count(maxSurge) > 0
  );
}
