import { attachmentName } from '../../api/storage/attachment-name.ts';
import { csiVolumeName } from '../../api/storage/binding.ts';
import type { CsiVolumeId, PersistentVolume, VolumeAttachment } from '../../api/types/storage.ts';
import { KeyIndex } from '../../base/key-index.ts';
import type { Indexer, Informer, Lister } from '../../client/informer.ts';
import type { Clock } from '../../platform/clock.ts';

/** How long an attachment that was requested may still be created. It exceeds a request's timeout. */
const creationMillisMax = 120_000;
/** How long a node that is not ready has to unmount a volume, as in kube-controller-manager. */
export const unmountMillisMax = 360_000;
const unknownDisk = '';

interface Request {
  readonly name: string;
  readonly atMillis: number;
  isInFlight: boolean;
  /** The UID of the attachment that was created last. A stale cache may still show an earlier one of that name. */
  uid?: string;
  /** Set if a failed creation may still take effect, even after the attachment of a retry has been deleted. */
  mayArriveLate?: true;
}

/** Tracks what the attach-detach controller has to wait for. Each entry ends with its attachment or expires. */
export class AttachmentWaits {
  /** The UIDs of attachments whose deletion was requested. It may take effect late, so it is never withdrawn. */
  readonly detaching = new Set<string>();
  readonly #clock: Clock;
  readonly #attachments: Indexer<VolumeAttachment>;
  readonly #volumes: Lister<PersistentVolume>;
  /** The unique volume name of each attachment, or `unknownDisk`. It outlives the PersistentVolume. */
  readonly #disks = new Map<string, string>();
  readonly #byDisk = new KeyIndex<string>((disk) => [disk]);
  /** The attachments that were requested but are not in the cache yet, by unique volume name. */
  readonly #requested = new Map<string, Request>();
  /** Since when no pod has needed an attachment, by its name. */
  readonly #unneededSince = new Map<string, number>();
  /** Since when a pod has waited for an attachment, by its name. */
  readonly #pendingSince = new Map<string, number>();

  constructor(clock: Clock, informer: Informer<VolumeAttachment>, volumes: Lister<PersistentVolume>) {
    this.#volumes = volumes;
    this.#clock = clock;
    this.#attachments = informer.lister;
    const observe = ({ metadata, status }: VolumeAttachment): void => {
      if (status?.attached === true && metadata.deletionTimestamp === undefined)
        this.#pendingSince.delete(metadata.name);
      this.#releaseIfCached(metadata.name);
    };
    informer.addHandler({
      added: (attachment) => {
        this.#setDisk(attachment.metadata.name, unknownDisk);
        observe(attachment);
      },
      updated: (_before, attachment) => observe(attachment),
      deleted: ({ metadata }) => {
        this.#unneededSince.delete(metadata.name);
        this.#pendingSince.delete(metadata.name);
        this.#setDisk(metadata.name, undefined);
        this.detaching.delete(metadata.uid);
      },
    });
  }

  /** Ends the old reservations whose attachments do not exist or are cached. The cache may be stale. */
  async expireRequests(read: (name: string) => Promise<VolumeAttachment | undefined>): Promise<void> {
    for (const [volume, request] of this.#requested) {
      if (this.#clock.monotonicMillis() - request.atMillis <= creationMillisMax) continue;
      const uid = (await read(request.name))?.metadata.uid;
      const isSettled = uid === undefined || uid === this.#attachments.get(request.name)?.metadata.uid;
      if (isSettled && this.#requested.get(volume) === request) this.#requested.delete(volume);
    }
  }

  /** Reserves a volume for a node. Returns false while another node has it, which includes its detachment. */
  reserve(id: CsiVolumeId, { nodeName: node, source }: VolumeAttachment['spec']): boolean {
    const nowMillis = this.#clock.monotonicMillis();
    // Several PersistentVolumes can refer to one disk, so the names of attachments are compared too.
    const isAttached = this.#findCandidates(id, source).some(
      ({ metadata, spec }) =>
        spec.nodeName !== node &&
        (spec.source.persistentVolumeName === source.persistentVolumeName ||
          metadata.name === attachmentName(id, spec.nodeName)),
    );
    const [volume, name] = [csiVolumeName(id), attachmentName(id, node)];
    const earlier = this.#requested.get(volume);
    if (isAttached || (earlier?.name ?? name) !== name) return false;
    this.#requested.set(volume, { ...earlier, name, atMillis: nowMillis, isInFlight: true });
    return true;
  }

  /** Records the result of creating an attachment. If it is unknown, the reservation stays until it expires. */
  finishRequest(name: string, result: VolumeAttachment | 'rejected' | 'unknown'): void {
    for (const request of this.#requested.values()) {
      if (request.name !== name) continue;
      request.isInFlight = false;
      if (result === 'unknown') request.mayArriveLate = true;
      else if (result !== 'rejected') request.uid = result.metadata.uid;
    }
    this.#releaseIfCached(name);
  }

  #releaseIfCached(name: string): void {
    const cached = this.#attachments.get(name);
    if (cached === undefined) return;
    for (const [volume, request] of this.#requested) {
      if (request.name !== name || request.isInFlight || request.mayArriveLate) continue;
      if (request.uid === undefined || request.uid === cached.metadata.uid) this.#requested.delete(volume);
    }
  }

  /** Returns the attachments that may be of this disk or PersistentVolume. */
  #findCandidates(id: CsiVolumeId, source: VolumeAttachment['spec']['source']): readonly VolumeAttachment[] {
    const attachmentsOf = (disk: string): readonly VolumeAttachment[] =>
      this.#byDisk.keysOf(disk).map((name) => this.#attachments.get(name)!);
    for (const { metadata, spec } of attachmentsOf(unknownDisk)) {
      const csi = this.#volumes.get(spec.source.persistentVolumeName ?? '')?.spec.csi;
      if (csi !== undefined && metadata.name === attachmentName(csi, spec.nodeName))
        this.#setDisk(metadata.name, csiVolumeName(csi));
    }
    return [
      ...this.#attachments.byIndex(byVolume, source.persistentVolumeName ?? ''),
      ...[csiVolumeName(id), unknownDisk].flatMap(attachmentsOf),
    ];
  }

  #setDisk(attachment: string, disk: string | undefined): void {
    this.#byDisk.update(attachment, this.#disks.get(attachment), disk);
    if (disk === undefined) this.#disks.delete(attachment);
    else this.#disks.set(attachment, disk);
  }

  /** Records that a pod waits for the attachment, and returns for how long one has. */
  trackPending(attachment: string): number {
    const nowMillis = this.#clock.monotonicMillis();
    this.#pendingSince.getOrInsert(attachment, nowMillis);
    return nowMillis - this.#pendingSince.get(attachment)!;
  }

  /** Records whether a pod needs the attachment, and returns for how long none has. */
  trackNeed(attachment: string, isNeeded: boolean): number {
    const nowMillis = this.#clock.monotonicMillis();
    if (isNeeded) this.#unneededSince.delete(attachment);
    else if (!this.#unneededSince.has(attachment)) this.#unneededSince.set(attachment, nowMillis);
    return nowMillis - (this.#unneededSince.get(attachment) ?? nowMillis);
  }
}

export function byVolume({ spec }: VolumeAttachment): readonly string[] {
  return [spec.source.persistentVolumeName ?? ''];
}
