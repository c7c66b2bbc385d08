import { describe, expect, it } from 'vitest';

import { crc32c } from '../../../src/base/crc32c.ts';
import { ProtoWriter } from '../../../src/base/protobuf.ts';
import { EtcdLogError, readEtcdLog } from '../../../src/etcd/migration/log-reader.ts';
import { decodeRaftRequest } from '../../../src/etcd/migration/raft-requests.ts';
import { Choices } from '../differential/random.ts';
import { damaged } from './files.ts';

type LogRecord = readonly [type: number, data: Uint8Array];

function message(...fields: readonly (number | Uint8Array)[]): Uint8Array {
  const writer = new ProtoWriter();
  for (const [i, value] of fields.entries()) {
    if (typeof value === 'number') writer.elementInt(i + 1, value);
    else writer.bytes(i + 1, value);
  }
  return writer.finish();
}

const entry = (term: number, index: number, bytes = 3): LogRecord => [
  2,
  message(0, term, index, Buffer.alloc(bytes, 'x')),
];
const commit = (index: number): LogRecord => [3, message(1, 1, index)];
const snapshot = (term: number, index: number): LogRecord => [5, message(index, term)];

/** Returns the files of a log whose segments start at the given indexes. */
function logOf(
  ...segments: readonly (readonly [index: number, ...records: LogRecord[]])[]
): Record<string, Buffer> {
  let crc = 0;
  const frameOf = ([type, data]: LogRecord): Buffer => {
    crc = crc32c(data, crc);
    const record = message(type, crc, data);
    const padding = -record.length & 7;
    const frame = Buffer.concat([Buffer.alloc(8), record, Buffer.alloc(padding)]);
    frame.writeUInt32LE(record.length);
    if (padding > 0) frame[7] = 0x80 | padding;
    return frame;
  };
  const hex = (value: number) => value.toString(16).padStart(16, '0');
  const head: LogRecord[] = [
    [4, Buffer.alloc(0)],
    [1, message(1, 1)],
  ];
  return Object.fromEntries(
    segments.map(([index, ...records], i) => [
      `${hex(i)}-${hex(index)}.wal`,
      Buffer.concat([...[...head, ...records].map(frameOf), Buffer.alloc(1024)]),
    ]),
  );
}

function read(files: Record<string, Buffer>, after: number) {
  const log = readEtcdLog([...Object.keys(files), '0.tmp'], (name) => files[name], after);
  return { ...log, entries: log.entries.map(({ term, index }) => `${term}/${index}`).join(' ') };
}

describe('the log of etcd', () => {
  it('has the entries after an index, also beyond the commit index, without overwritten ones', () => {
    const files = logOf([0, entry(1, 1), entry(1, 2), entry(1, 3), entry(1, 4)], [5, entry(2, 3), commit(2)]);
    expect(read(files, 1)).toEqual({ start: 1, entries: '1/2 2/3', commit: 2, torn: false });
    expect(read(files, 3).entries).toBe('');
  });

  it("continues after a leader's snapshot, but keeps the entries before a local one", () => {
    const start = [entry(1, 1), entry(1, 2)];
    expect(read(logOf([0, ...start, snapshot(2, 9), entry(2, 10)]), 1)).toMatchObject({
      start: 9,
      entries: '2/10',
    });
    expect(read(logOf([0, ...start, snapshot(1, 2)]), 1)).toMatchObject({ start: 1, entries: '1/2' });
  });

  it('ends before a torn write, but only in its last segment', () => {
    const files = logOf([0, entry(1, 1), entry(1, 2, 1000)], [3, entry(1, 3, 1000)]);
    const [first, last] = Object.values(files);
    last.fill(0, 512);
    expect(read(files, 0)).toMatchObject({ entries: '1/1 1/2', torn: true });
    first.fill(0, 512);
    expect(() => read(files, 0)).toThrow('is damaged at byte');
  });

  it.each(['first', 'middle'])(
    'ends before a write without its %s sector, unless a record follows',
    (sector) => {
      const frameStart = Object.values(logOf([0, entry(1, 1)]))[0].length - 1024;
      const readTorn = (...later: LogRecord[]) => {
        const files = logOf([0, entry(1, 1), entry(1, 2, 3000), ...later]);
        Object.values(files)[0].fill(0, ...(sector === 'first' ? [frameStart, 512] : [1024, 1536]));
        return read(files, 0);
      };
      expect(readTorn()).toMatchObject({ entries: '1/1', torn: true });
      expect(() => readTorn(entry(1, 3))).toThrow('is damaged at byte');
      expect(() => readTorn(commit(2))).toThrow('is damaged at byte');
    },
  );

  it('is rejected if entries or segments are missing', () => {
    expect(() => read(logOf([5, entry(1, 5)]), 2)).toThrow('entries 3 to 4 are missing');
    expect(() => read(logOf([0, entry(1, 1)]), 2)).toThrow('it ends at entry 1, but entry 2 was committed');
    expect(() => read({}, 0)).toThrow('it has no segment');
    const [first, , third] = Object.entries(logOf([0, entry(1, 1)], [2], [2, entry(1, 2)]));
    expect(() => read(Object.fromEntries([first, third]), 0)).toThrow('the segment before');
  });

  it('never loses an entry before its last to damage without an error', () => {
    const records = Array.from({ length: 30 }, (_, i) => entry(1, i + 1, 40));
    const [[name, file]] = Object.entries(logOf([0, ...records, commit(29)]));
    const random = new Choices(1);
    let rejected = 0;
    for (let i = 0; i < 3000; i++) {
      const bytes = damaged(file, random, 64);
      // A cut between two records looks like a shorter log.
      if (bytes.length < file.length) continue;
      try {
        expect(read({ [name]: bytes }, 0).entries).toContain('1/29');
      } catch (error) {
        if (!(error instanceof EtcdLogError)) throw error;
        rejected++;
      }
    }
    expect(rejected).toBeGreaterThan(1000);
  });

  it('does not skip a request of an unknown type', () => {
    const writer = new ProtoWriter();
    writer.elementBytes(12, new Uint8Array());
    expect(() => decodeRaftRequest(writer.finish())).toThrow('unknown request type 12');
  });
});
