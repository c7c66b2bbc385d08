import { must } from '../../base/assert.ts';
import { crc32c } from '../../base/crc32c.ts';
import { defineLimit } from '../../base/limits.ts';
import type { Backend, BackendView, NamedValue, VisitRecord } from '../../mvcc/backend.ts';
import type { Timer } from '../../platform/clock.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Link, LinkEvents } from '../../platform/links.ts';
import type { Platform } from '../../platform/platform.ts';
import type { MsgSnap } from '../../raft/messages.ts';
import type { MemberId } from '../../raft/types.ts';
import { WalError } from '../../wal/errors.ts';
import type { RevocableView } from '../member/open-views.ts';
import { isTransferMessage } from './message-validation.ts';
import { peerProtocol, type Hello, type Peer, type Rejection, type TransferMessage } from './protocol.ts';

type TransferResponse = { readonly type: 'received' } | Rejection;

const chunkBytes = defineLimit('etcd.snapshot-chunk-bytes', 1024 * 1024, [64, 4096]);
/** Limits a chunk of small records or values, whose cost does not depend on their size. */
const chunkItemsMax = defineLimit('etcd.snapshot-chunk-items', 4096, [1, 32]);
/** A named value costs as much to read and store as this many records. */
const valueItems = 4;
/** The sender waits while more than this many bytes are buffered. */
const bufferedBytesMax = defineLimit('etcd.snapshot-window-bytes', 8 * 1024 * 1024, [4096, 65_536]);
const drainPollMillis = 5;
/** A transfer ends after this long without progress. At its end, a slow link must still empty the sockets' buffers. */
const idleMillisMax = 120_000;
/** The same for a member that is stalled or disconnected. A disk that is only slow stores a part in this time. */
const faultyIdleMillisMax = 10_000;
/** The receiver stops reading while this many parts wait to be stored. */
const waitingPartsMax = defineLimit('etcd.snapshot-waiting-parts', 2, [1, 2]);

export interface SendSnapshotOptions {
  readonly clusterId: string;
  readonly self: MemberId;
  readonly release: string;
  readonly peer: Peer;
  readonly message: MsgSnap;
  /** The state as of the index in `message`. `sendSnapshot` closes it. */
  readonly view: RevocableView;
  readonly isPeerWorking: () => boolean;
}

/**
 * Sends a snapshot. Resolves with true once the receiver has stored it durably, and with false if the transfer
 * fails or makes no progress. Never rejects.
 */
export async function sendSnapshot(
  platform: Platform,
  { clusterId, self, release, peer, message, view, isPeerWorking }: SendSnapshotOptions,
): Promise<boolean> {
  let settle: (received: boolean) => void = () => {};
  const connection = { open: true };
  const received = new Promise<boolean>((resolve) => {
    settle = resolve;
  });
  let link: Link | undefined;
  let deadline: Timer | undefined;
  const awaitProgress = (idleMillis = 0): void => {
    deadline?.cancel();
    deadline = platform.clock.setTimer(faultyIdleMillisMax, () => {
      const waitedMillis = idleMillis + faultyIdleMillisMax;
      if (waitedMillis < idleMillisMax && isPeerWorking()) return awaitProgress(waitedMillis);
      platform.logger.warn('snapshot transfer makes no progress, ending it', {
        to: message.to,
        waitedMillis,
      });
      view.revoke('its receiver made no progress');
      link?.close();
    });
  };
  try {
    link = await platform.network.links.connect(peer.address, {
      message: (response) => settle((response as TransferResponse).type === 'received'),
      closed: () => {
        connection.open = false;
        settle(false);
      },
    });
    const hello: Hello = {
      type: 'hello',
      protocol: peerProtocol,
      clusterId,
      memberId: self,
      release,
      purpose: 'snapshot',
    };
    link.send(hello);
    const send = async (part: TransferMessage): Promise<void> => {
      link!.send(part);
      awaitProgress();
      while (connection.open && link!.bufferedBytes() > bufferedBytesMax.value)
        await platform.clock.sleep(drainPollMillis);
    };
    await send({ type: 'begin', message });
    let count = 0;
    let crc = 0;
    for (let next: Position | undefined = { main: 0, sub: -1 }; next !== undefined && connection.open;) {
      const chunk: Chunk = readChunk(
        view,
        next,
        platform.faults.rare('snapshot.tiny-chunks') ? 1 : chunkBytes.value,
      );
      count += chunk.records.length / 3;
      for (let i = 2; i < chunk.records.length; i += 3) crc = crc32c(chunk.records[i] as Uint8Array, crc);
      await send({ type: 'records', records: chunk.records });
      // Yields between chunks, so that the leader can do other work.
      await platform.clock.sleep(0);
      platform.faults.reach('snapshot.send.between-chunks');
      next = chunk.next;
    }
    let values: NamedValue[] = [];
    let bytes = 0;
    for (const value of view.values('')) {
      values.push(value);
      bytes += value[1].length;
      if (bytes < chunkBytes.value && values.length * valueItems < chunkItemsMax.value) continue;
      await send({ type: 'values', values });
      await platform.clock.sleep(0);
      if (!connection.open) return false;
      [values, bytes] = [[], 0];
    }
    if (values.length > 0) await send({ type: 'values', values });
    view.close();
    await send({ type: 'end', count, crc });
    return await received;
  } catch (error) {
    platform.logger.info('failed to send snapshot', { to: message.to, error: String(error) });
    return false;
  } finally {
    deadline?.cancel();
    view.close();
    link?.close();
  }
}

interface Position {
  readonly main: number;
  readonly sub: number;
}

interface Chunk {
  readonly records: (number | Uint8Array)[];
  readonly next: Position | undefined;
}

/** Reads up to about `bytesMax` bytes of the records that follow `after`, and at least one record if any remain. */
function readChunk(view: BackendView, after: Position, bytesMax: number): Chunk {
  const records: (number | Uint8Array)[] = [];
  let bytes = 0;
  let next: Position | undefined;
  const visit: VisitRecord = (main, sub, record) => {
    records.push(main, sub, record.slice());
    bytes += record.length;
    if (bytes < bytesMax && records.length < 3 * chunkItemsMax.value) return true;
    next = { main, sub };
    return false;
  };
  view.scan(after.main, Number.MAX_SAFE_INTEGER, visit, after.sub + 1);
  return { records, next };
}

export interface ReceiveSnapshotOptions {
  /** Reports whether this member has already applied the entry at `index`. */
  readonly hasApplied: (index: number) => boolean;
  /** Called instead of `open` and `received` for a snapshot that this member does not need. */
  readonly skipped: (message: MsgSnap) => void;
  /**
   * Opens an empty backend for the snapshot. Returns undefined while another snapshot is in progress.
   */
  readonly open: (message: MsgSnap) => Promise<Backend> | undefined;
  /** Called when the snapshot is complete and durable. */
  readonly received: (message: MsgSnap, backend: Backend) => void;
  /** Called when the transfer is abandoned after a backend was opened. */
  readonly abandoned: () => void;
  /** Counts the parts that are stored, so that the member notices when its disk hangs. */
  readonly writes: { started: number; finished: number };
  /** Called when the disk has failed. */
  readonly failed: (error: Error) => void;
}

/** Receives a snapshot into a new backend, and passes the backend on once it is complete. */
export function receiveSnapshot(platform: Platform, link: Link, options: ReceiveSnapshotOptions): LinkEvents {
  let message: MsgSnap | undefined;
  let backend: Backend | undefined;
  let count = 0;
  let crc = 0;
  let finished = false;
  /** Parts are processed in sequence, because opening and flushing the backend are asynchronous. */
  let work: Promise<void> = Promise.resolve();
  /** The parts that have arrived and are not processed yet. */
  let waitingParts = 0;
  /** What has been stored since other work last ran. */
  let stored = { items: 0, bytes: 0 };

  const isSliceFull = (): boolean => stored.items >= chunkItemsMax.value || stored.bytes >= chunkBytes.value;

  /** Lets other work run and the disk catch up, because many parts may have arrived at once. */
  async function endSlice(): Promise<void> {
    stored = { items: 0, bytes: 0 };
    await must(backend).drained();
    await platform.clock.sleep(0);
  }

  function reject(reason: string): void {
    platform.logger.warn('rejected snapshot', { reason });
    link.send({ type: 'refused', removed: false, reason } satisfies TransferResponse);
    abandon();
  }

  function abandon(): void {
    if (finished) return;
    finished = true;
    if (backend === undefined) return;
    void backend.close();
    options.abandoned();
  }

  /** Confirms a snapshot without storing it. After a rejection, the leader would send it again and again. */
  function skip(snapshot: MsgSnap): void {
    finished = true;
    link.send({ type: 'received' } satisfies TransferResponse);
    options.skipped(snapshot);
  }

  async function handlePart(part: unknown): Promise<void> {
    if (finished) return;
    // Rejects a malformed part, any part before `begin`, and a second `begin`.
    if (!isTransferMessage(part) || (part.type === 'begin') !== (message === undefined)) {
      reject('malformed peer message');
      return;
    }
    switch (part.type) {
      case 'begin':
        message = part.message;
        if (options.hasApplied(message.snapshot.metadata.index)) return skip(message);
        backend = await options.open(message);
        if (backend === undefined) reject('this member is already receiving a snapshot');
        return;
      case 'records':
        for (let i = 0; i < part.records.length; i += 3) {
          const record = part.records[i + 2] as Uint8Array;
          must(backend).put(part.records[i] as number, part.records[i + 1] as number, record);
          crc = crc32c(record, crc);
          count++;
          stored.items++;
          stored.bytes += record.length;
        }
        must(backend).commit();
        platform.faults.reach('snapshot.receive.between-chunks');
        if (isSliceFull()) await endSlice();
        return;
      case 'values':
        for (const [name, value] of part.values) {
          must(backend).setValue(name, value);
          stored.items += valueItems;
          stored.bytes += value.length;
        }
        must(backend).commit();
        if (isSliceFull()) await endSlice();
        return;
      case 'end':
        if (part.count !== count || part.crc !== crc) {
          const reason = `received a corrupt snapshot: ${count} of ${part.count} records, checksum ${crc} instead of ${part.crc}`;
          reject(reason);
          return;
        }
        platform.faults.reach('snapshot.receive.before-flush');
        await must(backend).flush();
        platform.faults.reach('snapshot.receive.after-flush');
        finished = true;
        link.send({ type: 'received' } satisfies TransferResponse);
        options.received(must(message), must(backend));
    }
  }

  return {
    message: (part) => {
      if (++waitingParts === waitingPartsMax.value) link.pause?.();
      work = work
        .then(() => {
          options.writes.started++;
          return handlePart(part);
        })
        .finally(() => {
          options.writes.finished++;
          if (waitingParts-- === waitingPartsMax.value) link.resume?.();
        })
        .catch((error: unknown) => {
          // Only disk errors are expected here. Anything else is a bug.
          if (!(error instanceof DiskError || error instanceof WalError)) throw error;
          finished = true;
          options.failed(error);
        });
    },
    closed: () => {
      void work.then(abandon);
    },
  };
}
