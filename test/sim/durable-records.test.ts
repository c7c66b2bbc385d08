import { describe, expect, it } from 'vitest';

import { DurableRecords } from '../../sim/engine/disk/durable-records.ts';
import { FileSystem } from '../../sim/engine/disk/file-system.ts';
import { FrameEncoder } from '../../src/wal/frame.ts';
import { segmentPath } from '../../src/wal/segment.ts';

function createLog() {
  const fileSystem = new FileSystem();
  fileSystem.makeDirectory('/wal');
  const records = new DurableRecords(fileSystem, '/wal');
  const createSegment = (number: number) => {
    const inode = fileSystem.create(segmentPath('/wal', number));
    let offset = 0;
    const append = (index: number, bytes = 5) => {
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
