/** Damages the newest durable frame of a member's log, within the limits that docs/reference/damaged-log.md states. */

import { must } from '../../../src/base/assert.ts';
import { persistRecordPath } from '../../../src/wal/persist-record.ts';
import { segmentNumbers, segmentPath } from '../../../src/wal/segment.ts';
import type { FaultKind } from '../core/fault-hits.ts';
import { DurableRecords } from './durable-records.ts';
import type { HostDisk } from './host-disk.ts';
import { sectorBytes, type FileInode } from './inode.ts';

export const logDamageKinds = ['bit', 'bytes', 'sector'] as const;
export type LogDamageKind = (typeof logDamageKinds)[number];

/** The faults after which a member may be unable to repair itself. */
const otherDamage: readonly FaultKind[] = [
  'rot',
  'read-rot',
  'write-misdirected',
  'disk-wiped',
  'disk-swapped',
  'disk-restored',
];
const overwrittenBytesMax = 64;
/** Without its persist record, the log recognizes a flipped bit only in a frame of up to this size. */
const frameBytesMax = 16 * 1024;
/** It also needs this many bytes other than zero in the frame's part of the sector. */
const nonZeroBytesMin = 5;

export function hasOtherDamage({ hits }: HostDisk): boolean {
  return otherDamage.some((kind) => hits.count(kind) > 0);
}

/**
 * Damages the log in `directory`, whose member must be stopped. Returns false if it has no suitable frame. Unless the
 * persist record is known to be current, the only damage is a bit that the log can recognize without it.
 */
export function damageNewestFrame(
  disk: HostDisk,
  directory: string,
  kind: LogDamageKind,
  isRecordCurrent: boolean,
): boolean {
  const { fileSystem, random } = disk;
  const records = new DurableRecords(fileSystem, directory);
  records.read();
  const { newestFrame } = records;
  // The first frame of a segment is never acknowledged by itself.
  if (newestFrame === undefined || newestFrame.start === 0) return false;
  const { inode, start, end } = newestFrame;
  // A kill can leave a newer segment whose name is not durable yet. A member does not repair an older one.
  const newest = must(segmentNumbers(fileSystem.list(directory)).at(-1));
  if (fileSystem.file(segmentPath(directory, newest)) !== inode) return false;
  const at = start + random.integer(end - start);
  const sector = at - (at % sectorBytes);
  if (kind === 'bit' || !isRecordCurrent) {
    const bit = random.integer(8);
    const written = inode
      .read(Math.max(start, sector), sectorBytes)
      .subarray(0, end - Math.max(start, sector));
    const isRecognizable =
      end - start <= frameBytesMax &&
      written.filter((byte) => byte !== 0).length >= nonZeroBytesMin &&
      inode.read(at, 1)[0] !== 1 << bit;
    if (!isRecognizable && !isRecordCurrent) return false;
    if (!isRecognizable) writeBack(fileSystem.file(persistRecordPath(directory)));
    inode.flipBit(at, bit);
  } else {
    writeBack(fileSystem.file(persistRecordPath(directory)));
    const garbage = (): Uint8Array =>
      random.bytes(Math.min(end - at, 2 + random.integer(overwrittenBytesMax)));
    if (kind === 'bytes') inode.overwrite(at, garbage());
    else inode.overwrite(sector, new Uint8Array(sectorBytes));
  }
  disk.hits.hit('log-damaged');
  return true;
}

/** The kernel writes a file back by itself, so a later power loss finds it durable. */
function writeBack(inode: FileInode): void {
  inode.write(0, inode.read(0, inode.sizeBytes));
  inode.sync();
}
