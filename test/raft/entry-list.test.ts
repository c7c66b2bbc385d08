import { afterEach, expect, it } from 'vitest';

import { overrideLimits } from '../../src/base/limits.ts';
import { EntryList } from '../../src/raft/entry-list.ts';

afterEach(() => overrideLimits(undefined));

it.each([1, 3, 8])('returns the entries that an array would, with runs of %d', (runLength) => {
  overrideLimits({ 'raft.packed-entries': runLength });
  const list = new EntryList(5);
  let expected = [];
  for (let step = 1, next = 5, term = 1; step <= 300; step++) {
    const data = new Uint8Array(step % 53 === 0 ? 1100 : step % 4).fill(step);
    const entry = { index: next++, term, type: step % 37 === 0 ? 'conf-change' : 'normal', data };
    list.push(entry);
    expected.push(entry);
    if (step % 29 === 0) {
      next = Math.max(expected[0].index, next - 1 - (step % 23));
      term++;
      list.dropFrom(next);
      expected = expected.filter(({ index }) => index < next);
    }
    if (step % 41 === 0) {
      const first = Math.max(expected[0]?.index ?? next, next - (step % 19));
      list.dropBefore(first);
      expected = expected.filter(({ index }) => index >= first);
    }
    expect(list.lastIndex).toBe(next - 1);
    const text = (entries) => entries.map((each) => `${each.index} ${each.term} ${each.type} ${each.data}`);
    expect(text(expected.map(({ index }) => list.at(index)))).toEqual(text(expected));
  }
});

it('does not retain the buffer in which an old entry arrived', () => {
  const list = new EntryList(1);
  const received = new Uint8Array(65_536);
  for (let index = 1; index <= 1000; index++)
    list.push({ index, term: 1, type: 'normal', data: received.subarray(index, index + 10) });
  expect(list.at(1).data.buffer === received.buffer).toBe(false);
  expect(list.at(1000).data.buffer === received.buffer).toBe(true);
});

it('rejects a read outside the list, also of a released entry that a packed run still has', () => {
  const list = new EntryList(1);
  for (let index = 1; index <= 300; index++)
    list.push({ index, term: 1, type: 'normal', data: new Uint8Array(1) });
  list.dropBefore(5);
  expect([list.at(5).index, list.at(300).index]).toEqual([5, 300]);
  expect(() => list.at(4)).toThrow('has been released');
  expect(() => list.at(301)).toThrow('beyond the list');
});
