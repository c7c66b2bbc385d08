import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { emptyBytes } from '../../src/base/bytes.ts';
import { ok } from '../../src/base/result.ts';
import { RaftLog } from '../../src/raft/log.ts';
import { MemoryStorage, emptyConfState } from '../../src/raft/storage.ts';
import { index, term } from '../../src/raft/types.ts';
import type { Entry } from '../../src/raft/types.ts';

function entries(from: number, terms: readonly number[]): Entry[] {
  return terms.map((value, i) => ({
    index: index(from + i),
    term: term(value),
    type: 'normal',
    data: emptyBytes,
  }));
}

const everything = Infinity;

/** Returns a log whose first `stored` entries are in Storage, and whose other entries are unstable. */
function logOf(terms: readonly number[], stored: number, committed = 0): RaftLog {
  const storage = new MemoryStorage();
  storage.append(entries(1, terms.slice(0, stored)));
  const log = new RaftLog(storage, index(0), index(0));
  log.append(entries(stored + 1, terms.slice(stored)));
  log.commitTo(index(committed));
  return log;
}

/** Returns a stored log that is compacted up to `compacted`. */
function compactedLog(terms: readonly number[], compacted: number): RaftLog {
  const storage = new MemoryStorage();
  storage.append(entries(1, terms));
  storage.createSnapshot(index(compacted), emptyConfState, emptyBytes);
  storage.compact(index(compacted));
  return new RaftLog(storage, index(0), index(0));
}

describe('RaftLog', () => {
  /** The naive log is an array that follows AppendEntries in figure 2 literally. */
  it('maybeAppend agrees with the naive log', async () => {
    const append = fc.array(fc.integer({ min: 1, max: 3 }), { maxLength: 5 });
    await fc.assert(
      fc.property(
        fc.array(append, { minLength: 1, maxLength: 10 }),
        fc.integer({ min: 0, max: 4 }),
        (appends, offset) => {
          const storage = new MemoryStorage();
          const log = new RaftLog(storage, index(0), index(0));
          let naive: number[] = [];
          for (const [i, terms] of appends.entries()) {
            const previous = Math.min(naive.length + 1, (i * offset) % 7);
            const logTerm = term(naive[previous - 1] ?? 0);
            const sorted = terms.toSorted((a, b) => a - b);
            const result = log.maybeAppend(index(previous), logTerm, index(0), entries(previous + 1, sorted));
            if (previous > naive.length) {
              expect(result).toBeUndefined();
              continue;
            }
            for (const [j, value] of sorted.entries()) {
              if (naive[previous + j] === value) continue;
              naive = [...naive.slice(0, previous + j), value];
            }
            expect(result).toBe(previous + sorted.length);
            expect(log.lastIndex).toBe(naive.length);
            expect(naive.map((_, at) => log.termAt(index(at + 1)))).toEqual(naive);
            if (i % 2 === 0) {
              const unstable = log.nextUnstableEntries();
              storage.append(unstable);
              const last = unstable.at(-1);
              if (last !== undefined) log.stableTo(last.index, last.term);
            }
          }
        },
      ),
    );
  });

  it('slice returns stable and unstable entries, with the same size limit as Storage', async () => {
    const sixteen = 16;
    await fc.assert(
      fc.property(fc.nat(8), fc.nat(8), fc.nat(8), fc.nat(10), (stored, a, b, count) => {
        const log = logOf([1, 1, 2, 2, 3, 3, 4, 4], stored);
        const [lo, hi] = [Math.min(a, b) + 1, Math.max(a, b) + 1];
        const result = log.slice(index(lo), index(hi), count * sixteen);
        const indexes = result.ok ? result.value.map((entry) => entry.index) : [];
        const expected = Array.from({ length: hi - lo }, (_, i) => lo + i);
        expect(indexes).toEqual(expected.slice(0, Math.max(1, count)));
      }),
    );
  });

  it('slice rejects out-of-range indexes and reports compacted ones', () => {
    const log = compactedLog([1, 1, 1, 1, 1], 3);
    expect(() => log.slice(index(4), index(7), everything)).toThrow('slice');
    expect(() => log.slice(index(5), index(4), everything)).toThrow('slice');
    expect(log.slice(index(3), index(5), everything)).toEqual({ ok: false, error: 'compacted' });
    expect(log.slice(index(4), index(4), everything)).toEqual(ok([]));
  });

  it('returns the terms of its entries and of the entry before the first', () => {
    const log = compactedLog([1, 1, 2, 2, 3], 3);
    const termsAt = [2, 3, 4, 5, 6].map((at) => log.termAt(index(at)));
    expect(termsAt).toEqual([undefined, 2, 2, 3, undefined]);
    expect([log.firstIndex, log.lastIndex, log.lastTerm, log.committed, log.applied]).toEqual([
      4, 5, 3, 3, 3,
    ]);
  });

  it('findConflictByTerm agrees with its definition', async () => {
    const terms = fc.array(fc.integer({ min: 1, max: 5 }), { maxLength: 10 });
    await fc.assert(
      fc.property(terms, fc.nat(10), fc.nat(6), (unsorted, at, ofTerm) => {
        const sorted = unsorted.toSorted((a, b) => a - b);
        const from = Math.min(at, sorted.length);
        const found = logOf(sorted, 0).findConflictByTerm(index(from), term(ofTerm));
        const expected = sorted.slice(0, from).findLastIndex((value) => value <= ofTerm) + 1;
        expect(found).toEqual({ index: expected, term: sorted[expected - 1] ?? 0 });
      }),
    );
  });

  it('findConflictByTerm stops at the compacted part of the log', () => {
    const log = compactedLog([3, 3, 3, 5, 5], 3);
    expect(log.findConflictByTerm(index(5), term(4))).toEqual({ index: 3, term: 3 });
    expect(log.findConflictByTerm(index(5), term(2))).toEqual({ index: 2, term: 0 });
  });

  it('never commits beyond its end or lowers the commit index', () => {
    const log = logOf([1, 1, 1], 3, 2);
    log.commitTo(index(1));
    expect(log.committed).toBe(2);
    expect(() => log.commitTo(index(4))).toThrow('the leader has committed index 4');
    expect(() => log.append(entries(2, [2])), 'committed entries cannot be replaced').toThrow('committed');
  });

  it('returns committed entries once, in pages, and unstable ones only if allowed', () => {
    const log = logOf([1, 1, 1, 1], 2, 3);
    const next = (maxBytes: number, allowUnstable: boolean): number[] =>
      log.nextCommitted(maxBytes, allowUnstable).map((entry) => entry.index);
    expect(next(everything, false)).toEqual([1, 2]);
    expect(next(everything, true)).toEqual([1, 2, 3]);
    expect(next(16, true)).toEqual([1]);
    log.acceptApplying(index(1));
    expect(next(everything, true)).toEqual([2, 3]);
    log.acceptApplying(index(3));
    expect([log.hasNextCommitted(true), log.applied]).toEqual([false, 0]);
    log.appliedTo(index(3));
    expect(log.applied).toBe(3);
    expect(() => log.appliedTo(index(4))).toThrow('beyond commit');
  });

  it('a snapshot replaces the log, and is applied before any later entry', () => {
    const log = logOf([1, 1, 1], 3, 3);
    const metadata = { index: index(8), term: term(4), confState: emptyConfState };
    log.restore({ metadata, data: emptyBytes });
    expect([log.firstIndex, log.lastIndex, log.lastTerm, log.committed]).toEqual([9, 8, 4, 8]);
    expect(log.maybeAppend(index(8), term(4), index(9), entries(9, [4]))).toBe(9);
    expect([log.committed, log.hasNextCommitted(true)]).toEqual([9, false]);
    log.stableSnapshotTo(index(8));
    log.appliedTo(index(8));
    expect(log.hasNextCommitted(true)).toBe(true);
  });

  it('§5.4.1: compares logs by last term first, then by length', () => {
    const log = logOf([1, 2, 2], 3);
    const upToDate = [
      [9, 1],
      [2, 2],
      [3, 2],
      [4, 2],
      [1, 3],
    ] as const;
    expect(upToDate.map(([at, ofTerm]) => log.isUpToDate(index(at), term(ofTerm)))).toEqual([
      false,
      false,
      true,
      true,
      true,
    ]);
  });
});
