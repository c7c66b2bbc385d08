/**
 * Finds the pods of which a plan does not know where else they can run. What is unknown stays, unless the
 * user vouches for it.
 *
 * Invariant: the list is complete, so no doubt appears only after another is settled.
 */

import { applicationName } from '../../../sim/manifests/dumps/applications.ts';
import { dumpedKinds } from '../../../sim/manifests/dumps/cluster-dump.ts';
import { equalJson } from '../../../src/api/formats/json.ts';
import { allowsManyNodes, claimsOf } from '../../../src/api/storage/binding.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { PersistentVolumeClaim } from '../../../src/api/types/storage.ts';
import { listOf } from '../../../src/base/text.ts';
import { isRemote } from '../../../src/scheduler/state/placement-fields.ts';
import { controllerOf } from '../../../src/controllers/ownership.ts';
import type { Inventory, PlanPod } from '../inventory.ts';
import { findStorageDoubts } from '../replicated-storage.ts';
import { claimedVolumes, isServedBy, isStoredOn, volumesOf } from '../volumes.ts';
import {
  isSettled,
  settles,
  unknownFieldsOf,
  workloadVouch,
  type Unknown,
  type UnknownField,
} from '../vouches.ts';

export interface Doubt extends Unknown {
  /** Undefined for a doubt about a node. */
  readonly pod: PlanPod | undefined;
  readonly reason: string;
  /** The node of the pod or the field. Undefined if the pod runs on none. */
  readonly node: Node | undefined;
  /** Whether the pod's next instance is the first to raise the doubt, so that it may need any node that could hold it. */
  readonly isUnproven: boolean;
}

/** Returns all doubts, including those that a vouch settles. */
export function findDoubts(inventory: Inventory): readonly Doubt[] {
  const { dump, nodes, pods, templates } = inventory;
  const byName = new Map(nodes.map((node) => [node.metadata.name, node]));
  const sharers = findSharedDisks(inventory);
  const ofPods = [...pods, ...templates.flat()].flatMap((pod): readonly Doubt[] => {
    const node = byName.get(pod.view.nodeName ?? '');
    // The inventory's copy may lack volumes.
    const given = (node && dump.find<Pod>('Pod', pod.view.name, pod.view.shape.namespace)) ?? pod.object;
    const fields = node === undefined ? [] : unmodelledFieldsOf(given, inventory);
    const later = unmodelledFieldsOf(pod.next?.object ?? given, inventory).map((each) => ({
      ...each,
      isUnproven: fields.every(({ field }) => field !== each.field),
    }));
    const others = node === undefined ? [] : whyUnpredictable(pod, given, sharers.get(pod));
    const distinct = new Map(
      [...fields, ...later, ...others].map((each) => [each.vouch + each.reason, each]),
    );
    return Array.from(distinct.values(), (each) => ({
      isUnproven: false,
      ...each,
      pod,
      application: pod.application,
      node,
    }));
  });
  const ofNodes = [
    ...nodes.flatMap((node) => unknownFieldsOf('Node', node).map((each) => ({ ...notModelled(each), node }))),
    ...findStorageDoubts(inventory),
  ].map((each) => ({ ...each, pod: undefined, isUnproven: false }));
  return [...ofPods, ...ofNodes];
}

/** Returns a warning for each vouch that settles no doubt about any of the inventories. */
export function unusedVouchWarnings(inventories: readonly Inventory[]): readonly string[] {
  const { vouches } = inventories[0]!;
  const doubts = vouches.length === 0 ? [] : [...new Set(inventories)].flatMap(findDoubts);
  const open = [...new Set(doubts.filter((each) => !isSettled(vouches, each)).map(({ vouch }) => vouch))];
  const remedy = open.length === 0 ? 'remove it' : `the open doubts are ${listOf(open)}`;
  return vouches
    .filter((given) => !doubts.some((each) => settles(given, each)))
    .map(
      (given) => `--vouch ${JSON.stringify(given)} matches no field, kind or workload in doubt: ${remedy}`,
    );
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
    return client && `it serves a volume of ${client.application.name}`;
  };
}

function notModelled({ field, vouch }: UnknownField, owner = ''): UnknownField & Pick<Doubt, 'reason'> {
  return { field: owner + field, vouch, reason: `drydock does not model its ${owner}${field}` };
}

function unmodelledFieldsOf(pod: Pod, { dump }: Inventory): readonly ReturnType<typeof notModelled>[] {
  const ofVolumes = volumesOf(pod, dump).flatMap((volume) =>
    unknownFieldsOf('PersistentVolume', volume)
      // With an affinity, such a volume is a local one.
      .filter(({ field }) => field !== 'spec.hostPath' || volume.spec.nodeAffinity === undefined),
  );
  return [
    ...unknownFieldsOf('Pod', pod).map((each) => notModelled(each)),
    ...ofVolumes.map((each) => notModelled(each, "volume's ")),
  ];
}

function whyUnpredictable(
  { view, next, object, application }: PlanPod,
  given: Pod,
  sharing: string | undefined,
): readonly Pick<Doubt, 'vouch' | 'reason'>[] {
  const { kind = 'Pod' } = controllerOf(given) ?? {};
  // Until a rollout has finished, either template can supply the replacement.
  const { nodeSelector = {}, affinity } = object.spec;
  const wanted = next?.object.spec ?? object.spec;
  const isRetargeted =
    Object.entries(nodeSelector).some(([key, value]) => wanted.nodeSelector?.[key] !== value) ||
    !equalJson(affinity?.nodeAffinity ?? wanted.affinity?.nodeAffinity, wanted.affinity?.nodeAffinity);
  const reasons = [
    sharing,
    claimsOf(given).length > view.claims.length ? 'the dump lacks its claims, volumes or classes' : undefined,
    isRetargeted ? 'its template selects other nodes than it does' : undefined,
  ].filter((reason) => reason !== undefined);
  return [
    ...reasons.map((reason) => ({ vouch: workloadVouch(application), reason })),
    ...(kind in dumpedKinds
      ? []
      : [{ vouch: kind, reason: `drydock does not know the pods that a ${kind} creates` }]),
  ];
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
