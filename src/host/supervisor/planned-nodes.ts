/** Makes the Nodes of a local cluster match its plan, where a node may not change itself. */

import { equalJson } from '../../api/formats/json.ts';
import { isForKubelets } from '../../api/meta/kubelet-labels.ts';
import type { Node, Taint } from '../../api/types/node.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { nodes, persistentVolumes, pods } from '../../client/resources.ts';
import type { NodeTemplate, PlannedNode } from './cluster-definition.ts';
import { agentNameOf } from './cluster-plan.ts';

/** Records what the plan of the last start gave a Node, which distinguishes it from what the user has added. */
const plannedAnnotation = 'drydock.dev/planned';

interface Applied {
  readonly labels: readonly string[];
  readonly taints: readonly Taint[];
}

/** Gives each Node its taints, and the labels that a kubelet may not set. All must exist. Rejects with ApiError. */
export async function updatePlannedNodes(client: ApiClient, planned: readonly PlannedNode[]): Promise<void> {
  for (const template of planned) {
    const name = agentNameOf(template);
    const patch = patchOf(await client.resource(nodes).get(name), template);
    if (patch !== undefined) await client.resource(nodes).patch(name, patch, { type: 'merge' });
  }
}

function patchOf({ metadata, spec }: Node, { labels, taints }: NodeTemplate): object | undefined {
  const restricted = Object.entries(labels).filter(([key]) => !isForKubelets(key));
  const recorded = metadata.annotations?.[plannedAnnotation];
  const before: Applied = recorded === undefined ? { labels: [], taints: [] } : JSON.parse(recorded);
  const isPlanned = (taint: Taint): boolean =>
    [...before.taints, ...taints].some(({ key, effect }) => key === taint.key && effect === taint.effect);
  const applied: Applied = { labels: restricted.map(([key]) => key), taints };
  if (recorded === undefined && equalJson(applied, before)) return undefined;
  return {
    metadata: {
      // The list of taints is replaced as a whole, and controllers change it too.
      resourceVersion: metadata.resourceVersion,
      labels: Object.fromEntries([...before.labels.map((key) => [key, null]), ...restricted]),
      annotations: { [plannedAnnotation]: JSON.stringify(applied) },
    },
    spec: { taints: [...(spec.taints ?? []).filter((taint) => !isPlanned(taint)), ...taints] },
  };
}

/**
 * Deletes the Nodes with these names, whose hosts are off, and their pods, so that controllers replace them at once.
 * Returns a notice for each claim whose data stays with such a node. Rejects with ApiError.
 */
export async function deleteRemovedNodes(client: ApiClient, names: readonly string[]): Promise<string[]> {
  if (names.length === 0) return [];
  for (const { metadata } of (await client.resource(nodes).list()).items)
    if (names.includes(metadata.name)) await client.resource(nodes).delete(metadata.name);
  for (const { metadata, spec } of (await client.resource(pods).list()).items) {
    if (names.includes(spec.nodeName ?? ''))
      await client
        .resource(pods)
        .delete(metadata.name, { namespace: metadata.namespace!, gracePeriodSeconds: 0 });
  }
  return (await client.resource(persistentVolumes).list()).items.flatMap(
    ({ spec: { claimRef, nodeAffinity } }) => {
      const values = (nodeAffinity?.required?.nodeSelectorTerms ?? []).flatMap(({ matchExpressions = [] }) =>
        matchExpressions.flatMap((requirement) => requirement.values ?? []),
      );
      const name = values.find((one) => names.includes(one));
      return name === undefined || claimRef === undefined
        ? []
        : `the data of the claim ${claimRef.namespace}/${claimRef.name} stays with the removed node ${name}: add that node again, with the same zone and labels, to get it back`;
    },
  );
}
