import { storageClassOf } from '../../api/kinds/volumes.ts';
import { conflict, timeout } from '../../api/meta/errors.ts';
import { matchesLabelSelector } from '../../api/meta/selector.ts';
import {
  bestVolume,
  bindVolumeToClaim,
  hasRoomFor,
  isBound,
  isClaimForPod,
  isVolumeBoundToClaim,
  isAccessibleFrom,
  noProvisioner,
  selectedNodeAnnotation,
} from '../../api/storage/binding.ts';
import type { NodeIdentity } from '../../api/nodes/node-selector.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../api/types/storage.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { persistentVolumeClaims, persistentVolumes } from '../../client/resources.ts';
import type { ClusterObjects } from '../state/cluster-objects.ts';
import { fields, integer, type Decoder } from '../config/decoders.ts';
import { unresolvable, type Plugin, type Rejection } from '../framework.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';

export interface VolumeBindingArgs {
  /** Time to wait for a volume to be provisioned and bound. */
  readonly bindTimeoutSeconds?: number;
}

export const volumeBindingArgs: Decoder<VolumeBindingArgs> = fields({
  bindTimeoutSeconds: integer(0, Number.MAX_SAFE_INTEGER),
});

const missingVolume = unresolvable(
  'node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)',
);
export const nodeAffinityConflict = unresolvable("node(s) didn't match PersistentVolume's node affinity");
const noVolume = unresolvable("node(s) didn't find available persistent volumes to bind");
const noCapacity = unresolvable('node(s) did not have enough free storage');
const unboundImmediate = unresolvable('pod has unbound immediate PersistentVolumeClaims');

/** How a pod's unbound claims would be satisfied on one node. */
interface Plan {
  readonly toBind: readonly { readonly claim: PersistentVolumeClaim; readonly volume: PersistentVolume }[];
  /** Claims whose volumes must be provisioned for that node. */
  readonly toProvision: readonly PersistentVolumeClaim[];
  readonly node: NodeIdentity;
}

/** The reserved plans of assumed pods, by pod uid. */
type Reservations = Map<string, Plan>;

/**
 * Places pods where their volumes are or can be provisioned. WaitForFirstConsumer claims are bound as part of
 * scheduling (volume_binding.go).
 */
export function volumeBinding({ bindTimeoutSeconds = 600 }: VolumeBindingArgs = {}): Plugin {
  /**
   * Several schedulers may share this plugin in one process, so key the reservations by their objects and
   * shapes.
   */
  const reservationsByObjects = new WeakMap<ClusterObjects, Reservations>();
  const reservationsByShape = new WeakMap<PodShape, Reservations>();
  /** Plans the volumes of the pod that is currently being scheduled. */
  let planOn: (node: NodeView) => Plan | Rejection = () => noVolume;
  /** The reservations of its scheduler. PreFilter may see another shape than Reserve, as for a required topology. */
  let current: Reservations = new Map();
  return {
    name: 'VolumeBinding',
    uses: ['claims', 'volumes', 'storageClasses', 'reportsCapacity', 'storageCapacities'],
    preFilter(pod, { objects }) {
      if (pod.claims.length === 0) return undefined;
      const claims = claimsOf(pod, objects);
      if ('reasons' in claims) return { everywhere: claims };
      const reservations = reservationsByObjects.getOrInsertComputed(objects, () => new Map<string, Plan>());
      current = reservations;
      const reserved = new Set(
        [...reservations.values()].flatMap(({ toBind }) => toBind.map(({ volume }) => volume.metadata.name)),
      );
      const planHere = (node: NodeView): Plan | Rejection => planFor(claims, node, objects, reserved);
      planOn = planHere;
      return {
        filter(node) {
          const plan = planHere(node);
          return 'reasons' in plan ? plan : undefined;
        },
      };
    },
    helps: (event) => event.type === 'object-changed' || event.type === 'node-changed',
    reserve(pod, node) {
      if (pod.claims.length === 0) return undefined;
      const plan = planOn(node);
      if ('reasons' in plan) return plan;
      reservationsByShape.set(pod.shape, current.set(pod.uid, plan));
      return undefined;
    },
    unreserve({ shape, uid }) {
      reservationsByShape.get(shape)?.delete(uid);
    },
    preBind({ shape, uid }, nodeName) {
      const reservations = reservationsByShape.get(shape);
      const plan = reservations?.get(uid);
      if (plan === undefined || plan.toBind.length + plan.toProvision.length === 0) return undefined;
      return async (client, signal) => {
        await startBinding(plan, nodeName, client);
        for (const claim of [...plan.toBind.map((each) => each.claim), ...plan.toProvision]) {
          const bound = await waitUntilBound(
            claim,
            plan.toProvision.includes(claim),
            client,
            bindTimeoutSeconds,
            signal,
          );
          await checkAccessible(bound, plan.node, client);
        }
        reservations?.delete(uid);
      };
    },
  };
}

/** Returns the pod's claims, or a rejection that applies to every node. */
function claimsOf(pod: PodView, objects: ClusterObjects): readonly PersistentVolumeClaim[] | Rejection {
  const claims: PersistentVolumeClaim[] = [];
  for (const name of pod.claims) {
    const claim = objects.claims.get(`${pod.shape.namespace}/${name}`);
    const isEphemeral = pod.ephemeralClaims?.includes(name) === true;
    if (claim === undefined && isEphemeral)
      return unresolvable(
        `waiting for ephemeral volume controller to create the persistentvolumeclaim "${name}"`,
      );
    if (claim === undefined) return unresolvable(`persistentvolumeclaim "${name}" not found`);
    if (claim.metadata.deletionTimestamp !== undefined)
      return unresolvable(`persistentvolumeclaim "${name}" is being deleted`);
    if (claim.status?.phase === 'Lost') {
      const { volumeName = '' } = claim.spec;
      return unresolvable(
        `persistentvolumeclaim "${name}" bound to non-existent persistentvolume "${volumeName}"`,
      );
    }
    if (isEphemeral && !isClaimForPod(claim, pod.uid))
      return unresolvable(
        `PVC ${pod.shape.namespace}/${name} was not created for pod ${pod.key} (pod is not owner)`,
      );
    const storageClass = objects.storageClasses.get(storageClassOf(claim));
    // The volume controller binds a claim that names its volume, whatever the class.
    const waitsForConsumer =
      storageClass?.volumeBindingMode === 'WaitForFirstConsumer' && (claim.spec.volumeName ?? '') === '';
    if (!isBound(claim) && !waitsForConsumer) return unboundImmediate;
    claims.push(claim);
  }
  return claims;
}

function planFor(
  claims: readonly PersistentVolumeClaim[],
  node: NodeView,
  objects: ClusterObjects,
  reserved: ReadonlySet<string>,
): Plan | Rejection {
  const toBind: Plan['toBind'][number][] = [];
  const toProvision: PersistentVolumeClaim[] = [];
  for (const claim of claims) {
    if (isBound(claim)) {
      const volume = objects.volumes.get(claim.spec.volumeName ?? '');
      if (volume === undefined) return missingVolume;
      if (!isAccessibleFrom(node, volume)) return nodeAffinityConflict;
      continue;
    }
    // Provisioning may already have started for another node.
    if ((claim.metadata.annotations?.[selectedNodeAnnotation] ?? node.name) !== node.name) return noVolume;
    const isFree = (volume: PersistentVolume): boolean =>
      isAccessibleFrom(node, volume) &&
      !reserved.has(volume.metadata.name) &&
      !toBind.some((other) => other.volume === volume);
    const volume = bestVolume(claim, objects.volumes.values(), isFree);
    if (volume !== undefined && isAccessibleFrom(node, volume)) toBind.push({ claim, volume });
    else if (canProvisionOn(node, claim, objects)) toProvision.push(claim);
    else return noVolume;
  }
  if (!toProvision.every((claim) => hasCapacityOn(node, claim, objects))) return noCapacity;
  return { toBind, toProvision, node };
}

/** As in kube-scheduler, each claim is checked alone and nothing is reserved: a full provisioner rejects the node. */
function hasCapacityOn(node: NodeView, claim: PersistentVolumeClaim, objects: ClusterObjects): boolean {
  const driver = objects.storageClasses.get(storageClassOf(claim))?.provisioner ?? '';
  if (objects.reportsCapacity.get(driver) !== true) return true;
  for (const report of objects.storageCapacities.values()) {
    const { nodeTopology } = report;
    if (nodeTopology && matchesLabelSelector(nodeTopology, node.labels) && hasRoomFor(claim, report))
      return true;
  }
  return false;
}

function canProvisionOn(node: NodeView, claim: PersistentVolumeClaim, objects: ClusterObjects): boolean {
  const storageClass = objects.storageClasses.get(storageClassOf(claim));
  if (storageClass === undefined || storageClass.provisioner === noProvisioner) return false;
  const { allowedTopologies = [] } = storageClass;
  const isAllowed = allowedTopologies.some(({ matchLabelExpressions = [] }) =>
    matchLabelExpressions.every(({ key, values }) => values.includes(node.labels[key] ?? '')),
  );
  return allowedTopologies.length === 0 || isAllowed;
}

/**
 * Pre-binds the volumes and annotates the claims to provision. The volume controller completes the binding.
 */
async function startBinding(
  { toBind, toProvision }: Plan,
  nodeName: string,
  client: ApiClient,
): Promise<void> {
  for (const { claim, volume } of toBind) await preBindVolume(claim, volume, client);
  const claims = client.resource(persistentVolumeClaims);
  for (const { metadata } of toProvision) {
    const { name, namespace = '', uid } = metadata;
    const patch = { metadata: { uid, annotations: { [selectedNodeAnnotation]: nodeName } } };
    await claims.patch(name, patch, { type: 'merge', namespace });
  }
}

async function preBindVolume(
  claim: PersistentVolumeClaim,
  { metadata: { name } }: PersistentVolume,
  client: ApiClient,
): Promise<void> {
  const volumes = client.resource(persistentVolumes);
  const volume = await volumes.get(name);
  if (volume.spec.claimRef !== undefined && !isVolumeBoundToClaim(volume, claim))
    throw conflict({ group: '', resource: 'persistentvolumes' }, name, 'it is now bound to another claim');
  const claimed = bindVolumeToClaim(volume, claim);
  if (claimed !== undefined) await volumes.update(claimed);
}

/** Another pod with the same claim, or an earlier attempt, may have had the volume provisioned elsewhere. */
async function checkAccessible(
  { spec: { volumeName = '' } }: PersistentVolumeClaim,
  node: NodeIdentity,
  client: ApiClient,
): Promise<void> {
  if (isAccessibleFrom(node, await client.resource(persistentVolumes).get(volumeName))) return;
  throw conflict(
    { group: '', resource: 'persistentvolumes' },
    volumeName,
    `it is not accessible from node ${node.name}`,
  );
}

async function waitUntilBound(
  { metadata }: PersistentVolumeClaim,
  isProvisioned: boolean,
  client: ApiClient,
  timeoutSeconds: number,
  signal: AbortSignal,
): Promise<PersistentVolumeClaim> {
  const { name, namespace = '', uid } = metadata;
  const claims = client.resource(persistentVolumeClaims);
  const isDone = (current: PersistentVolumeClaim): boolean => {
    // The plan may come from a cached predecessor. Nothing would bind this claim, while the pod held its node.
    if (current.metadata.uid !== uid)
      throw conflict(persistentVolumeClaims, name, 'it was deleted and created again');
    if (isBound(current)) return true;
    // A provisioner removes the annotation to request another node.
    if (isProvisioned && current.metadata.annotations?.[selectedNodeAnnotation] === undefined)
      throw conflict(persistentVolumeClaims, name, 'its provisioner rejected the selected node');
    return false;
  };
  const claim = await claims.get(name, namespace);
  if (isDone(claim)) return claim;
  const changes = claims.watch({
    namespace,
    fieldSelector: `metadata.name=${name}`,
    resourceVersion: claim.metadata.resourceVersion,
    timeoutSeconds,
    signal,
  });
  for await (const { type, object } of changes) {
    if (type === 'DELETED') break;
    if (type !== 'BOOKMARK' && isDone(object as PersistentVolumeClaim))
      return object as PersistentVolumeClaim;
  }
  throw timeout(`timed out waiting for claim ${namespace}/${name} to be bound`);
}
