import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { emptyBytes } from '../../src/base/bytes.ts';
import { emptyConfState } from '../../src/raft/storage.ts';
import { index, term } from '../../src/raft/types.ts';
import type { Entry, Snapshot } from '../../src/raft/types.ts';
import { Unstable } from '../../src/raft/unstable.ts';

function entries(from: number, terms: readonly number[]): Entry[] {
  return terms.map((value, i) => ({
    index: index(from + i),
    term: term(value),
    type: 'normal',
    data: emptyBytes,
  }));
}

function snapshot(at: number, ofTerm: number): Snapshot {
  return {
    metadata: { index: index(at), term: term(ofTerm), confState: emptyConfState },
    data: emptyBytes,
  };
}

/** Returns an unstable log that starts at index 5. */
function unstable(terms: readonly number[]): Unstable {
  const unstable = new Unstable(index(5));
  unstable.truncateAndAppend(entries(5, terms));
  return unstable;
}

const handedOut = (unstable: Unstable): (readonly [number, number])[] =>
  unstable.nextEntries().map(({ index, term }) => [index, term]);

describe('Unstable', () => {
  it('returns each entry once, and again if it was replaced', () => {
    const log = unstable([1, 1]);
    expect(handedOut(log)).toEqual([
      [5, 1],
      [6, 1],
    ]);
    log.acceptInProgress();
    expect([log.hasNext, handedOut(log)]).toEqual([false, []]);
    log.truncateAndAppend(entries(7, [1]));
    expect(handedOut(log)).toEqual([[7, 1]]);
    log.acceptInProgress();
    log.truncateAndAppend(entries(6, [2]));
    expect(handedOut(log)).toEqual([[6, 2]]);
    expect(log.length).toBe(2);
  });

  it('moves its offset back when stable entries are replaced', () => {
    const log = unstable([1, 1]);
    log.truncateAndAppend(entries(3, [2]));
    expect([log.offset, log.length]).toEqual([3, 1]);
    expect(handedOut(log)).toEqual([[3, 2]]);
  });

  it('rejects a gap', () => {
    expect(() => unstable([1]).truncateAndAppend(entries(7, [1]))).toThrow('gap');
  });

  it('drops written entries, unless another leader has replaced them', () => {
    const log = unstable([1, 1, 1]);
    log.acceptInProgress();
    log.stableTo(index(4), term(1));
    log.stableTo(index(6), term(2));
    log.stableTo(index(9), term(1));
    expect([log.offset, log.length]).toEqual([5, 3]);
    log.stableTo(index(6), term(1));
    expect([log.offset, log.length, log.hasNext]).toEqual([7, 1, false]);
  });

  it('replaces all entries with a snapshot, returns it once and retains it until it is stable', () => {
    const log = unstable([1, 1]);
    log.restore(snapshot(8, 2));
    expect([log.offset, log.length, log.term(index(8))]).toEqual([9, 0, 2]);
    expect(log.nextSnapshot()).toEqual(snapshot(8, 2));
    log.acceptInProgress();
    expect([log.hasNext, log.nextSnapshot(), log.snapshot]).toEqual([false, undefined, snapshot(8, 2)]);
    log.restore(snapshot(10, 2));
    expect(log.nextSnapshot(), 'a newer snapshot is written too').toEqual(snapshot(10, 2));
    log.acceptInProgress();
    log.stableSnapshotTo(index(8));
    expect(log.snapshot, 'only an older snapshot is stable').toEqual(snapshot(10, 2));
    log.stableSnapshotTo(index(10));
    expect(log.snapshot).toBeUndefined();
  });

  it('accepts entries after an unstable snapshot', () => {
    const log = new Unstable(index(1));
    log.restore(snapshot(8, 2));
    log.truncateAndAppend(entries(9, [2, 3]));
    expect([log.term(index(8)), log.term(index(10)), log.term(index(11))]).toEqual([2, 3, undefined]);
  });

  it('matches a model in which each entry is waiting, in progress or stable', async () => {
    const command = fc.oneof(
      fc.record({
        name: fc.constant('append' as const),
        back: fc.nat(4),
        terms: fc.array(fc.integer({ min: 1, max: 3 })),
      }),
      fc.record({ name: fc.constant('accept' as const) }),
      fc.record({
        name: fc.constant('stable' as const),
        at: fc.nat(12),
        ofTerm: fc.integer({ min: 1, max: 3 }),
      }),
    );
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 40 }), (commands) => {
        const log = new Unstable(index(5));
        let offset = 5;
        let model: { readonly term: number; readonly written: boolean }[] = [];
        for (const command of commands) {
          if (command.name === 'append') {
            if (command.terms.length === 0) continue;
            const from = Math.max(1, offset + model.length - command.back);
            log.truncateAndAppend(entries(from, command.terms));
            const kept = model.slice(0, Math.max(0, from - offset));
            offset = Math.min(offset, from);
            model = [...kept, ...command.terms.map((term) => ({ term, written: false }))];
          } else if (command.name === 'accept') {
            log.acceptInProgress();
            model = model.map(({ term }) => ({ term, written: true }));
          } else {
            log.stableTo(index(command.at), term(command.ofTerm));
            if (command.at < offset || model[command.at - offset]?.term !== command.ofTerm) continue;
            model = model.slice(command.at - offset + 1);
            offset = command.at + 1;
          }
          const waiting = model.flatMap(({ term, written }, i) => (written ? [] : [[offset + i, term]]));
          expect(handedOut(log)).toEqual(waiting);
          expect([log.offset, log.length, log.hasNext]).toEqual([offset, model.length, waiting.length > 0]);
          model.forEach(({ term }, i) => expect(log.term(index(offset + i))).toBe(term));
        }
      }),
    );
  });
});
