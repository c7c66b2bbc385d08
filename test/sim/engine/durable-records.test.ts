import { describe, expect, it } from 'vitest';

import { withDiskObservations } from '../../../sim/cluster/disk-observations.ts';
import { DurableRecords } from '../../../sim/engine/disk/durable-records.ts';
import { FileSystem } from '../../../sim/engine/disk/file-system.ts';
import { FrameEncoder } from '../../../src/wal/frame.ts';
import { segmentPath } from '../../../src/wal/segment.ts';

function createLog() {
  const fileSystem = new FileSystem();
  fileSystem.makeDirectory('/wal');
  const records = new DurableRecords(fileSystem, '/wal');
  const createSegment = (number: number) => {
    const inode = fileSystem.create(segmentPath('/wal', number));
    let offset = 0;
    const append = (index: number, bytes = 8) => {
      const frame = new FrameEncoder().encode(
        [{ type: 1, index, payload: new Uint8Array(bytes).fill(7) }],
        offset,
        0,
      );
      inode.write(offset, frame.bytes);
      offset = frame.end;
    };
    return { inode, append };
  };
  return { fileSystem, createSegment, read: () => records.read().map(({ index }) => index) };
}

describe('the durable records of a log', () => {
  it('exclude unsynced frames, also in a sector that has synced ones', () => {
    const { fileSystem, createSegment, read } = createLog();
    const { inode, append } = createSegment(1);
    fileSystem.syncDirectory('/wal');
    inode.write(0, new Uint8Array(4096));
    append(1);
    inode.sync();
    append(2);
    expect(read()).toEqual([1]);
    inode.sync();
    expect(read()).toEqual([2]);
  });

  it('exclude a frame that a failed sync dropped', () => {
    const { fileSystem, createSegment, read } = createLog();
    const { inode, append } = createSegment(1);
    fileSystem.syncDirectory('/wal');
    append(1, 2000);
    inode.dropDirty();
    inode.write(0, inode.read(0, 16));
    inode.sync();
    expect(read()).toEqual([]);
  });

  it('exclude a segment until its name is synced', () => {
    const { fileSystem, createSegment, read } = createLog();
    for (const number of [1, 2]) {
      const { inode, append } = createSegment(number);
      append(number);
      inode.sync();
      expect(read()).toEqual([]);
      fileSystem.syncDirectory('/wal');
      expect(read()).toEqual([number]);
    }
  });
});

it.each(['before', 'after'])(
  'the checkers see entries behind a frame that rots %s their first read',
  (when) => {
    const { fileSystem, createSegment } = createLog();
    createSegment(1);
    const { inode, append } = createSegment(2);
    fileSystem.syncDirectory('/wal');
    const disk = { fileSystem, onSync() {} };
    const save = (index: number) => {
      append(index);
      inode.sync();
      disk.onSync();
    };
    const rotFirstFrame = () => {
      inode.write(32, Uint8Array.of(6));
      inode.sync();
    };
    const seen = [];
    const facts = { emit: ({ entries }) => seen.push(...entries.map(({ index }) => index)) };
    const options = { host: { disk }, directory: '', facts, isIntact: () => false };

    save(1);
    save(2);
    if (when === 'before') rotFirstFrame();
    withDiskObservations({ opened() {} }, options).opened('a');
    if (when === 'after') rotFirstFrame();
    // After the removal of a segment, the remaining log is read again.
    fileSystem.remove(segmentPath('/wal', 1));
    save(3);
    save(4);
    expect(seen).toEqual([3, 4]);
  },
);
