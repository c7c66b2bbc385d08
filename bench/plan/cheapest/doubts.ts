/**
 * Finds the pods of which a plan does not know where else they can run. What is unknown stays.
 *
 * Invariant: a pod has at most one doubt, and that of a running pod always includes its own node.
 */

import { applicationName } from '../../../sim/manifests/dumps/applications.ts';
import { dumpedKinds } from '../../../sim/manifests/dumps/cluster-dump.ts';
import { equalJson } from '../../../src/api/formats/json.ts';
import { allowsManyNodes, claimsOf } from '../../../src/api/storage/binding.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { PersistentVolumeClaim } from '../../../src/api/types/storage.ts';
import { listOf } from '../../../src/base/text.ts';
import { findUnmodelledFields, isRemote } from '../../../src/scheduler/state/placement-fields.ts';
import { controllerOf } from '../../../src/controllers/ownership.ts';
import type { Run } from '../arrange.ts';
import type { Inventory, PlanPod } from '../inventory.ts';
import { claimedVolumes, isServedBy, isStoredOn, volumesOf } from '../volumes.ts';
import { createEmptyFit } from './empty-fit.ts';

export interface Doubt {
  readonly pod: PlanPod;
  readonly reason: string;
  /** The nodes that stay for it: its own, or all that it may need if it runs on none. */
  readonly nodes: readonly Node[];
}

export function findDoubts(run: Run): readonly Doubt[] {
  const { inventory } = run;
  const { dump, nodes, pods, templates } = inventory;
  const byName = new Map(nodes.map((node) => [node.metadata.name, node]));
  const nodesFor = createEmptyFit(run, nodes);
  const sharers = findSharedDisks(inventory);
  return [...pods, ...templates.flat()].flatMap((pod) => {
    const node = byName.get(pod.view.nodeName ?? '');
    // The inventory's copy may lack volumes.
    const given = (node && dump.find<Pod>('Pod', pod.view.name, pod.view.shape.namespace)) ?? pod.object;
    const fields = unmodelledFieldsOf(given, inventory);
    const later = unmodelledFieldsOf(pod.next?.object ?? given, inventory);
    const unproven = later.filter((field) => node === undefined || !fields.includes(field));
    if (unproven.length > 0)
      return { pod, reason: notModelled(unproven), nodes: [...nodesFor(pod), ...(node ? [node] : [])] };
    const reason =
      fields.length > 0 ? notModelled(fields) : (sharers.get(pod) ?? whyUnpredictable(pod, given));
    return reason === undefined || node === undefined ? [] : { pod, reason, nodes: [node] };
  });
}

/** Returns why a node must stay whatever pods it has. */
export function createNodeCheck({ dump, pods, templates }: Inventory): (node: Node) => string | undefined {
  const volumes = claimedVolumes(dump);
  const remote = [...pods, ...templates.flat()].filter(({ object }) => object.spec.volumes?.some(isRemote));
  return (node) => {
    const volume = volumes.find(
      (each) => isStoredOn(node, each) || (isRemote(each.spec) && isServedBy(node, each.spec)),
    );
    if (volume !== undefined) return `it has the data of PersistentVolume ${volume.metadata.name}`;
    const client = remote.find(({ object }) => isServedBy(node, object.spec.volumes));
    if (client !== undefined) return `it serves a volume of ${client.application.name}`;
    const fields = findUnmodelledFields('Node', node);
    return fields.length === 0 ? undefined : notModelled(fields);
  };
}

function notModelled(fields: readonly string[]): string {
  return `drydock does not model its ${listOf(fields, 3)}`;
}

function unmodelledFieldsOf(pod: Pod, { dump }: Inventory): readonly string[] {
  const ofVolumes = volumesOf(pod, dump).flatMap((volume) =>
    findUnmodelledFields('PersistentVolume', volume)
      // With an affinity, such a volume is a local one.
      .filter((field) => field !== 'spec.hostPath' || volume.spec.nodeAffinity === undefined),
  );
  return [...findUnmodelledFields('Pod', pod), ...ofVolumes.map((field) => `volume's ${field}`)];
}

function whyUnpredictable({ view, next, object }: PlanPod, given: Pod): string | undefined {
  const owner = controllerOf(given);
  if (owner !== undefined && !(owner.kind in dumpedKinds))
    return `drydock does not know the pods that a ${owner.kind} creates`;
  if (claimsOf(given).length > view.claims.length) return 'the dump lacks its claims, volumes or classes';
  // Until a rollout has finished, either template can supply the replacement.
  const { nodeSelector = {}, affinity } = object.spec;
  const wanted = next?.object.spec ?? object.spec;
  const isRetargeted =
    Object.entries(nodeSelector).some(([key, value]) => wanted.nodeSelector?.[key] !== value) ||
    !equalJson(affinity?.nodeAffinity ?? wanted.affinity?.nodeAffinity, wanted.affinity?.nodeAffinity);
  return isRetargeted ? 'its template selects other nodes than it does' : undefined;
}

/** The scheduler separates pods that share a disk which only one node can attach. */
function findSharedDisks(inventory: Inventory): ReadonlyMap<PlanPod, string> {
  const { dump, pods, nodes } = inventory;
  const uses = [...pods, ...nodes.flatMap((node) => inventory.podsOfNode(node))].flatMap((pod) =>
    pod.view.claims.map((name) => ({
      pod,
      claim: dump.find<PersistentVolumeClaim>('PersistentVolumeClaim', name, pod.view.shape.namespace)!,
    })),
  );
  const shared = [...Map.groupBy(uses, ({ claim }) => claim)]
    .filter(
      ([claim, users]) => !allowsManyNodes(claim.spec) && users.some(({ pod }) => pod !== users[0]!.pod),
    )
    .flatMap(([, users]) => users);
  return new Map(
    shared.map(({ pod, claim }) => [pod, `it shares the ReadWriteOnce ${applicationName(claim)}`]),
  );
}
