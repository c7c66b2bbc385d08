import { isNodeReady, isOutOfService } from '../../../../src/api/nodes/node-state.ts';
import { isPodTerminal } from '../../../../src/api/pods/state.ts';
import { attachmentName } from '../../../../src/api/storage/attachment-name.ts';
import { csiVolumeName, parseCsiVolumeName } from '../../../../src/api/storage/binding.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import type { PersistentVolume, VolumeAttachment } from '../../../../src/api/types/storage.ts';
import { csiDrivers, persistentVolumes, pods, volumeAttachments } from '../../../../src/client/resources.ts';
import { isForeignClaim, isTerminating } from '../workloads/objects.ts';
import type { Problem, Write } from '../workloads/workload-checker.ts';
import { reservedUntilMillis } from './convergence/reservations.ts';
import { discrepancy, exemptUntil, type Discrepancy, type Snapshot } from './convergence/snapshot.ts';
import { claimObjectsOf, volumeOf, type Objects } from './placement.ts';
import { isReservedFor } from './volume-matching.ts';

/** How long a node that is not ready keeps a mounted volume. */
export const forcedDetachMillis = 360_000;

export const diskOf = ({ spec }: PersistentVolume): string => (spec.csi ? csiVolumeName(spec.csi) : '');
const isShared = ({ spec }: PersistentVolume) => spec.accessModes?.some((mode) => mode.endsWith('Many'));

/** Several volumes can have one disk, and each can be deleted, so only its name identifies an attachment. */
export function attaches({ metadata, spec }: VolumeAttachment, disk: string): boolean {
  const id = parseCsiVolumeName(disk);
  return id !== undefined && metadata.name === attachmentName(id, spec.nodeName);
}

export function volumesNeededOn(objects: Objects, node: string): PersistentVolume[] {
  const users = objects.list(pods).filter((pod) => pod.spec.nodeName === node && !isPodTerminal(pod));
  return users
    .flatMap((pod) => claimObjectsOf(objects, pod).filter((claim) => !isForeignClaim(pod, claim)))
    .flatMap((claim) => {
      const volume = volumeOf(objects, claim);
      if (volume?.spec.csi === undefined || !isReservedFor(volume, claim)) return [];
      return objects.get(csiDrivers, undefined, volume.spec.csi.driver)?.spec.attachRequired === false
        ? []
        : volume;
    });
}

export const isNeeded = (objects: Objects, one: VolumeAttachment): boolean =>
  volumesNeededOn(objects, one.spec.nodeName).some((volume) => attaches(one, diskOf(volume)));

/** Returns how long an attachment that no pod needs must stay. */
export function heldMillis(one: VolumeAttachment, node: Node | undefined): number {
  if (!node?.status?.volumesInUse?.some((disk) => attaches(one, disk)) || isOutOfService(node)) return 0;
  return isNodeReady(node) ? Infinity : forcedDetachMillis;
}

export function* detachmentDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  const { state, nodes } = snapshot;
  for (const one of state.list(volumeAttachments)) {
    const { nodeName } = one.spec;
    if (isTerminating(one) || !one.metadata.name.startsWith('csi-') || isNeeded(state, one)) continue;
    // A live kubelet must unmount the volume, but the containers of a force-deleted pod have their grace period.
    const isStopping = state
      .containers()
      .some(({ node, podUid }) => node === nodeName && !state.byUid(podUid));
    const extraMillis = snapshot.isLive(nodeName) && !isStopping ? 0 : heldMillis(one, nodes.get(nodeName));
    if (extraMillis <= (snapshot.runs('kubelet') ? 0 : forcedDetachMillis))
      yield discrepancy(one, `remains ${extraMillis}ms after the last pod on ${nodeName}`, { extraMillis });
  }
}

export function* attachmentDiscrepancies({ state, nodes }: Snapshot): Iterable<Discrepancy> {
  for (const [name, node] of nodes) {
    const listed = node.status?.volumesAttached?.map((one) => one.name) ?? [];
    const needed = volumesNeededOn(state, name);
    for (const disk of new Set([...listed, ...needed.map(diskOf)])) {
      const holders = state.list(volumeAttachments).filter((one) => attaches(one, disk));
      const own = holders.find(({ spec }) => spec.nodeName === name);
      const volumes = needed.filter((one) => diskOf(one) === disk);
      if (listed.includes(disk) !== (own?.status?.attached === true && !isTerminating(own)))
        yield discrepancy(node, `is wrong about ${disk} in status.volumesAttached`);
      else if (!own && (holders.length === 0 || volumes.every(isShared))) {
        const reserved = exemptUntil('exempt-slow-attachment', reservedUntilMillis(volumes, name, state));
        yield discrepancy(node, `has no attachment of ${disk}`, reserved);
      }
    }
  }
}

export function checkNewAttachment({ object, request, view, state }: Write<VolumeAttachment>): Problem {
  const volumes = view
    .tracks(persistentVolumes)
    .flat()
    .map((one) => one.object);
  const disk = volumes.map(diskOf).find((one) => attaches(object, one));
  if (disk === undefined) return 'created an attachment whose name is that of no disk';
  // The controller must remember its own attachments, but learns of another client's only from its cache.
  const isKnown = ({ metadata: { uid } }: VolumeAttachment): boolean =>
    state.history.track(uid)?.[0]?.request?.user === request.user ||
    !view.mayBeAbsent(volumeAttachments, uid);
  const other = state
    .list(volumeAttachments)
    .find((one) => one !== object && attaches(one, disk) && isKnown(one));
  if (!other || volumes.some((one) => diskOf(one) === disk && isShared(one))) return undefined;
  return `attached ${disk} to ${object.spec.nodeName} while ${other.spec.nodeName} had it`;
}
