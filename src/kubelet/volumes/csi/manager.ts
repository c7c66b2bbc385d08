/**
 * Mounts the volumes of CSI drivers.
 *
 * Invariants:
 * - S1: A path is recorded durably before a driver is asked to mount it, and stays recorded until it is unmounted.
 *   After a restart, the kubelet repeats the calls, which are idempotent.
 * - S2: An attached volume is mounted only after one version of the Node has listed it in both `volumesInUse` and
 *   `volumesAttached`. It stays in `volumesInUse` until it is unstaged.
 * - S3: Each volume has one worker, which makes one call at a time. Pod workers never wait for a call.
 * - S4: A volume is unpublished after the pod's containers have exited or its mount is lost, and unstaged after it is
 *   unpublished.
 * - S5: The kubelet removes only mount points and empty directories, so it cannot delete a volume's data.
 */

import { csiVolumeName } from '../../../api/storage/binding.ts';
import { VolumeError } from '../volume.ts';
import type { VolumeContent } from '../volume.ts';
import type { CsiContext, VolumeUse, VolumeUser } from './context.ts';
import { CsiDrivers } from './drivers.ts';
import { VolumeMounter } from './mounter.ts';
import { reportVolumesInUse } from './node-reports.ts';
import { targetPathOf, volumeHandleOf } from './paths.ts';
import { readRecords } from './records.ts';
import type { VolumeRecord } from './records.ts';
import { VolumeWorker } from './volume-worker.ts';

export async function openCsi(context: CsiContext): Promise<CsiManager> {
  return new CsiManager(context, await readRecords(context));
}

export class CsiManager {
  readonly drivers: CsiDrivers;
  readonly #context: CsiContext;
  /** The workers by unique volume name: one for each volume that a pod needs or that may still be mounted. */
  readonly #workers = new Map<string, VolumeWorker>();
  readonly #reportUse: () => void;

  constructor(context: CsiContext, records: readonly VolumeRecord[]) {
    this.#context = context;
    const retry = (): void => this.#workers.forEach((worker) => worker.retryWaiting());
    this.drivers = new CsiDrivers(context, retry);
    for (const record of records) this.#start(record);
    this.#reportUse = reportVolumesInUse(context, () =>
      [...this.#workers].flatMap(([name, { mounter }]) => (mounter.record.isAttachable ? name : [])),
    );
    context.nodes.addHandler({ added: retry, updated: retry });
  }

  /** Whether a volume that a pod has released is still mounted, or listed in `volumesInUse`. */
  get isReleasing(): boolean {
    const { nodes, nodeName } = this.#context;
    const { volumesInUse = [] } = nodes.lister.get(nodeName)?.status ?? {};
    return (
      [...this.#workers.values()].some(({ isReleasing }) => isReleasing) ||
      volumesInUse.some((name) => !this.#workers.has(name))
    );
  }

  /** Starts to publish a volume, and returns its current state. Throws a VolumeError. */
  publish(use: VolumeUse): VolumeContent {
    const id = { driver: use.source.driver, volumeHandle: volumeHandleOf(use) };
    const path = targetPathOf(this.#context.rootDirectory, use);
    const own = this.#workers.get(csiVolumeName(id));
    if ([...this.#workers.values()].some((other) => other !== own && other.has(path)))
      throw new VolumeError(
        `an inline volume and a persistent volume of the pod are both named "${use.name}": rename the inline volume`,
      );
    return (own ?? this.#start({ ...id, isAttachable: false, targets: [] })).publish(path, use);
  }

  /** Starts to unpublish the volumes of the selected pods. Returns true if none is left. */
  release(selects: (podUid: string) => boolean, user?: VolumeUser): boolean {
    return [...this.#workers.values()].map((worker) => worker.release(selects, user)).every(Boolean);
  }

  #start(record: VolumeRecord): VolumeWorker {
    const name = csiVolumeName(record);
    const mounter = new VolumeMounter(this.#context, this.drivers, record, () => this.#reportUse());
    const worker = new VolumeWorker(this.#context, mounter);
    this.#workers.set(name, worker);
    this.#context.scope.add((signal) =>
      worker.run(signal, () => {
        this.#workers.delete(name);
        this.#reportUse();
      }),
    );
    return worker;
  }
}
