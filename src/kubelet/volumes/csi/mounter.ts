import type { CsiDriver, VolumeAttachment } from '../../../api/types/storage.ts';
import { entriesOf } from '../../../grpc/message-type.ts';
import type { Sparse } from '../../../grpc/message-type.ts';
import { grpcCode } from '../../../grpc/status.ts';
import { parentOf } from '../../../platform/durable-directory.ts';
import { problemOf } from '../../failures.ts';
import { PluginError } from '../../plugins/plugin-client.ts';
import type { MethodOf, RequestOf, ResponseOf } from '../../plugins/plugin-client.ts';
import { listIfExists } from '../../runtime/files.ts';
import { VolumeError } from '../volume.ts';
import type { VolumeStats } from '../volume.ts';
import { confirmAttachment } from './attachment.ts';
import type { CsiContext, VolumeUse } from './context.ts';
import { callMillisMax, readDriverSpec } from './drivers.ts';
import type { CsiDrivers, Driver } from './drivers.ts';
import { VolumeExpander } from './expansion.ts';
import { usageUnit } from './messages.ts';
import type { nodeService } from './messages.ts';
import { removeMountPoint, removeParents, stagingPathOf } from './paths.ts';
import { saveRecord } from './records.ts';
import type { VolumeRecord } from './records.ts';
import {
  appliesFsGroup,
  capabilityOf,
  checkLifecycleMode,
  readPublishArguments,
  readSecrets,
} from './requests.ts';

type NodeService = typeof nodeService;

/** Shorter than other calls, because measuring delays the volume's other operations. */
const statsMillisMax = 10_000;
/** The status codes with which a driver rejects a request before it mounts anything. */
const rejectionCodes = new Set<number | undefined>([
  grpcCode.invalidArgument,
  grpcCode.notFound,
  grpcCode.permissionDenied,
  grpcCode.failedPrecondition,
  grpcCode.unimplemented,
  grpcCode.unauthenticated,
]);

/** The operation waits for a driver or an attachment, which is normal for a short time. */
export class VolumeWaiting extends VolumeError {}

/** The attach-detach controller knows the cause of this wait, so it records the events. */
export class NotAttached extends VolumeWaiting {}

/** Performs the CSI operations of one volume, and records their effects. The caller runs one at a time. */
export class VolumeMounter {
  /** The method of the call in progress. */
  pendingCall: string | undefined;
  readonly #context: CsiContext;
  readonly #drivers: CsiDrivers;
  readonly #reportUse: () => void;
  readonly #expander: VolumeExpander;
  #record: VolumeRecord;
  /** Whether this process has seen NodeStageVolume succeed. */
  #isStaged = false;
  /** The attachment with which this process has mounted the volume. */
  #attachment: VolumeAttachment | undefined;

  constructor(context: CsiContext, drivers: CsiDrivers, record: VolumeRecord, reportUse: () => void) {
    this.#context = context;
    this.#drivers = drivers;
    this.#record = record;
    this.#reportUse = reportUse;
    this.#expander = new VolumeExpander(context);
  }

  get record(): VolumeRecord {
    return this.#record;
  }

  /** Stages the volume if necessary, and publishes it. Returns whether the kubelet must apply the fsGroup. */
  async publish(path: string, use: VolumeUse): Promise<boolean> {
    const spec = await readDriverSpec(this.#context, this.#record.driver);
    checkLifecycleMode(use, spec);
    const isExclusive = use.bound?.volume.spec.accessModes?.includes('ReadWriteOncePod') === true;
    if (isExclusive && !this.#isRecorded(path) && this.#record.targets.length > 0)
      throw new VolumeError(
        'volume uses the ReadWriteOncePod access mode and is already in use by another pod',
      );
    if (use.bound !== undefined) {
      if (spec.attachRequired !== false) await this.#requireAttachment(path);
      if (!this.#isStaged && this.#driver.supports('STAGE_UNSTAGE_VOLUME')) await this.#stage(use);
    }
    await this.#publish(path, use, spec);
    return appliesFsGroup(use, this.#driver, spec);
  }

  /** Publishes the volume again with current tokens and secrets, if its driver requires that. */
  async republish(path: string, use: VolumeUse): Promise<void> {
    const spec = await readDriverSpec(this.#context, this.#record.driver);
    if (spec.requiresRepublish === true) await this.#publish(path, use, spec);
  }

  /** Clears a lost mount, and makes the next `publish` stage the volume again. The target stays recorded. */
  async reset(targetPath: string): Promise<void> {
    this.#isStaged = false;
    await this.#call('NodeUnpublishVolume', { volumeId: this.#record.volumeHandle, targetPath }).catch(
      ignoreNotFound,
    );
    // A driver can take a broken staging mount for intact. CSI forbids unstaging while other pods have the volume.
    if (this.#record.targets.length === 1) await this.unstage();
  }

  async expand(volumePath: string, use: VolumeUse): Promise<void> {
    if (use.readOnly || !this.#driver.supports('EXPAND_VOLUME')) return;
    await this.#expander.sync(use, async (requiredBytes) =>
      this.#call('NodeExpandVolume', {
        ...this.#location,
        volumePath,
        capacityRange: { requiredBytes },
        volumeCapability: capabilityOf(use, this.#driver),
        secrets: await readSecrets(this.#context, use, use.source.nodeExpandSecretRef),
      }),
    );
  }

  async measure(volumePath: string): Promise<VolumeStats | undefined> {
    if (!this.#driver.supports('GET_VOLUME_STATS')) return undefined;
    const { usage } = await this.#call(
      'NodeGetVolumeStats',
      { ...this.#location, volumePath },
      statsMillisMax,
    );
    const bytes = usage.find(({ unit }) => unit === usageUnit.values.BYTES);
    const inodes = usage.find(({ unit }) => unit === usageUnit.values.INODES);
    return {
      ...(bytes && { capacityBytes: bytes.total, availableBytes: bytes.available, usedBytes: bytes.used }),
      ...(inodes && { inodes: inodes.total, inodesFree: inodes.available, inodesUsed: inodes.used }),
    };
  }

  async unpublish(path: string): Promise<void> {
    const { platform } = this.#context;
    if (!this.#isRecorded(path)) return await removeParents(platform, path);
    await this.#call('NodeUnpublishVolume', { volumeId: this.#record.volumeHandle, targetPath: path }).catch(
      ignoreNotFound,
    );
    await removeMountPoint(platform, path);
    await removeParents(platform, path);
    await this.#forget({ targets: this.#record.targets.filter((target) => target.path !== path) });
  }

  async unstage(): Promise<void> {
    const { stagingPath } = this.#record;
    if (stagingPath === undefined) return;
    // A call that fails may still have taken effect.
    this.#isStaged = false;
    await this.#call('NodeUnstageVolume', this.#location).catch(ignoreNotFound);
    await this.#removeStagingPath(stagingPath);
  }

  get #driver(): Driver {
    const driver = this.#drivers.get(this.#record.driver);
    if (driver !== undefined) return driver;
    throw new VolumeWaiting(
      `driver name ${this.#record.driver} not found in the list of registered CSI drivers`,
    );
  }

  get #location() {
    return { volumeId: this.#record.volumeHandle, stagingTargetPath: this.#record.stagingPath };
  }

  #isRecorded(path: string): boolean {
    return this.#record.targets.some((target) => target.path === path);
  }

  #mountArguments(use: VolumeUse) {
    return {
      publishContext: entriesOf(this.#attachment?.status?.attachmentMetadata ?? {}),
      volumeCapability: capabilityOf(use, this.#driver),
    };
  }

  async #requireAttachment(path: string): Promise<void> {
    this.#record = { ...this.#record, isAttachable: true };
    this.#reportUse();
    const attachment = await confirmAttachment(this.#context, this.#record);
    if (attachment === undefined)
      throw new NotAttached(`driver ${this.#driver.info.name} has not attached the volume to the node yet`);
    if ((this.#attachment ?? attachment).metadata.uid !== attachment.metadata.uid) {
      // The volume was detached by force, so its mounts refer to a device that no longer exists.
      await this.unpublish(path);
      if (this.#record.targets.length > 0)
        throw new VolumeError(
          'the volume was detached while other pods on this node used it: delete those pods',
        );
      await this.unstage();
    }
    this.#attachment = attachment;
  }

  async #stage(use: VolumeUse): Promise<void> {
    const { platform, rootDirectory } = this.#context;
    const request = {
      ...this.#mountArguments(use),
      volumeContext: entriesOf(use.source.volumeAttributes ?? {}),
      secrets: await readSecrets(this.#context, use, use.source.nodeStageSecretRef),
    };
    const isFirst = this.#record.stagingPath === undefined;
    const { stagingPath = stagingPathOf(rootDirectory, use) } = this.#record;
    if (isFirst) await this.#save({ stagingPath });
    // An existing path is not accessed, because it may be a broken mount that the driver must repair.
    const parent = parentOf(stagingPath);
    if (
      isFirst ||
      !(await listIfExists(platform.disk, parent)).includes(stagingPath.slice(parent.length + 1))
    )
      await platform.disk.makeDirectory(stagingPath);
    try {
      await this.#call('NodeStageVolume', { ...this.#location, ...request });
    } catch (error) {
      if (isFirst && isRejection(error)) await this.#removeStagingPath(stagingPath).catch(problemOf);
      throw error;
    }
    this.#isStaged = true;
  }

  async #removeStagingPath(path: string): Promise<void> {
    await removeMountPoint(this.#context.platform, path);
    await removeParents(this.#context.platform, path);
    await this.#forget({ stagingPath: undefined });
  }

  async #publish(path: string, use: VolumeUse, spec: CsiDriver['spec']): Promise<void> {
    const { platform } = this.#context;
    const request = {
      ...this.#mountArguments(use),
      ...(await readPublishArguments(this.#context, use, spec)),
    };
    const { targets } = this.#record;
    const isFirst = !this.#isRecorded(path);
    if (isFirst) await this.#save({ targets: [...targets, { podUid: use.pod.metadata.uid, path }] });
    // The driver creates the target itself.
    await platform.disk.makeDirectory(parentOf(path));
    try {
      await this.#call('NodePublishVolume', {
        ...this.#location,
        ...request,
        targetPath: path,
        readonly: use.readOnly,
      });
    } catch (error) {
      // The driver may also reject NodeUnpublishVolume, which would block the pod's deletion.
      if (isFirst && isRejection(error))
        await removeMountPoint(platform, path)
          .then(() => removeParents(platform, path))
          .then(() => this.#forget({ targets }), problemOf);
      throw error;
    }
  }

  async #save(change: Partial<VolumeRecord>): Promise<void> {
    const record = { ...this.#record, ...change };
    await saveRecord(this.#context, record);
    this.#record = record;
  }

  /** Removes a path from the record, even if the disk is full. A stale record only repeats an unmount. */
  async #forget(change: Partial<VolumeRecord>): Promise<void> {
    this.#record = { ...this.#record, ...change };
    try {
      await saveRecord(this.#context, this.#record);
    } catch (error) {
      this.#context.platform.logger.warn('failed to update CSI volume record', { problem: problemOf(error) });
    }
  }

  /** A call also ends when its driver is unregistered, which includes the kubelet's shutdown. */
  async #call<M extends MethodOf<NodeService>>(
    method: M,
    request: Sparse<RequestOf<NodeService, M>>,
    timeoutMillis = callMillisMax,
  ): Promise<ResponseOf<NodeService, M>> {
    this.pendingCall = method;
    try {
      return await this.#driver.client.call(method, request, { timeoutMillis });
    } catch (error) {
      throw error instanceof PluginError ? new PluginError(`${method}: ${error.message}`, error.code) : error;
    } finally {
      this.pendingCall = undefined;
    }
  }
}

function isRejection(error: unknown): boolean {
  return error instanceof PluginError && rejectionCodes.has(error.code);
}

/** Accepts that a volume no longer exists. If it is still mounted, removing its mount point fails afterwards. */
function ignoreNotFound(error: unknown): void {
  if (!(error instanceof PluginError) || error.code !== grpcCode.notFound) throw error;
}
