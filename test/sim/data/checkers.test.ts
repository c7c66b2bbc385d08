import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { findLinearization } from '../../../sim/checks/checkers/wgl.ts';
import { linesOf } from '../../../sim/checks/data/data-history.ts';
import { dataLines, dataReportOf, setViolations } from '../../../sim/checks/data/data-report.ts';
import { checkRegister } from '../../../sim/checks/data/register-checker.ts';
import { compareSet, FinalRounds } from '../../../sim/checks/data/set-checker.ts';

const operation = (type) => (value, invokedMillis, completedMillis, error?) => ({
  workload: 'set',
  type,
  pod: 'default/a',
  node: 'agent-1',
  invokedMillis,
  completedMillis,
  value,
  ...(error && { error }),
});
const [write, read] = [operation('write'), operation('read')];

it('finds the values in the output of a read', () => {
  expect(linesOf(' value \r\n-------\n 1\r\n\n"2"\n\'3\'\n"4\n(3 rows)\n5')).toEqual([
    'value',
    '1',
    '2',
    '3',
    '"4',
    '5',
  ]);
});

describe('a set', () => {
  const history = [
    write('1', 0, 10),
    write('2', 1200, 1300),
    write('3', 1400, 1500, 'timed out'),
    write('4', 2100, 2200),
    write('5', 2300, 2400),
  ];
  const compare = (...lines) =>
    compareSet(
      history,
      { pod: 'default/a', invokedMillis: 3000, lines },
      2000,
      (value) => Number(value) <= 5,
    );
  const lost = (...lines) => compare(...lines).lost.map(({ value }) => value);

  it('needs the acknowledged values, and allows the failed ones and duplicates', () => {
    expect([lost('1', '2'), lost('1', '2', '3', '3'), lost('1', '3')]).toEqual([[], [], ['2']]);
    expect(compare('1', '2', '3', '9', '9').unexpected).toEqual(['9']);
  });

  it('needs a write of the final phase only if the read has a later one', () => {
    expect([lost('1', '2', '4'), lost('1', '2', '5')]).toEqual([[], ['4']]);
    expect([compare('1', '3').isCurrent, compare('4').isCurrent]).toEqual([false, true]);
  });

  it('says when the final reads disagree', () => {
    const rounds = new FinalRounds();
    const other = compare('2', '4');
    rounds.add([compare('1', '4'), { ...other, read: { ...other.read, pod: 'default/b' } }], 0);
    const set = rounds.result;
    expect(setViolations(dataReportOf('set', history, [], { set }), set)[0].message).toContain(
      'the last reads disagree: they lack 1 in default/a, 1 in default/b, and 0 values are missing from all of them',
    );
  });

  it('shows what only the lost writes printed', () => {
    const set = compare('1', '4', '5');
    const outputOf = (print) => {
      const printed = history.map((one) => ({ ...one, output: print(one.value) }));
      return dataReportOf('set', printed, [], { set: { ...set, lost: [printed[1]] } }).lostOutput;
    };
    expect(outputOf((value) => (value === '2' ? 'ERR READONLY' : 'OK'))).toBe('ERR READONLY');
    expect(outputOf((value) => `stored ${value}`)).toBeUndefined();
  });

  it('reports each lost value with its time and step', () => {
    const [set, step] = [compare('1', '4', '5', 'x'), { action: 'cut', line: 7, atMillis: 1000 }];
    const report = dataReportOf('set', history, [step, { action: 'heal', line: 8, atMillis: 1800 }], { set });
    expect(report.lost).toEqual([
      { value: '2', acknowledgedMillis: 1300, pod: 'default/a', node: 'agent-1', step },
    ]);
    expect(dataLines(report)).toEqual([
      'set: 4 writes acknowledged, 1 failed, 1 lost',
      '  before any step: 1 acknowledged, 0 failed, 0 lost',
      '  after `cut` (line 7, 1.0 s): 1 acknowledged, 1 failed, 1 lost',
      '  after `heal` (line 8, 1.8 s): 2 acknowledged, 0 failed, 0 lost',
      '  1 of the failed writes timed out',
    ]);
    expect(setViolations(report, set).map(({ message }) => message)).toEqual([
      expect.stringMatching(
        /^1 of 4 acknowledged writes are missing .* at 1\.3 s, after `cut` .* values are 2$/,
      ),
      'the final read in default/a has values that were never sent: "x"',
    ]);
  });
});

describe('a register', () => {
  it('names a stale read, and the write that it missed', () => {
    const history = [write('1', 0, 1), write('2', 2, 3), read('1', 4, 5)];
    expect(checkRegister(history)).toEqual({
      type: 'not-linearizable',
      source: history[0],
      counterexample: history,
      read: history[2],
    });
  });

  it('names the read that puts two concurrent writes in order', () => {
    const history = [
      write('1', 0, 10),
      read('1', 1, 2),
      write('2', 3, 4),
      read('1', 5, 6),
      read('1', 20, 21),
    ];
    expect(checkRegister(history).counterexample).toEqual(history.slice(0, 4));
  });

  it('lets a failed write take effect much later, and ignores failed reads', () => {
    const history = [
      write('1', 0, 1, 'timed out'),
      write('2', 2, 3),
      read(undefined, 4, 5, 'failed'),
      read('1', 900, 901),
    ];
    expect(checkRegister(history).type).toBe('linearizable');
  });

  it('finds a stale read after hundreds of failed writes', () => {
    const failed = Array.from({ length: 300 }, (_, i) => write(`f${i}`, 10 + i, 11 + i, 'failed'));
    const history = [write('1', 0, 1), write('2', 2, 3), ...failed, read('1', 900, 901)];
    expect(checkRegister(history, 10_000).type).toBe('not-linearizable');
    expect(checkRegister(history, 1).type).toBe('undecided');
  });

  it('agrees with a search in which failed writes never end', async () => {
    const timed = fc.tuple(fc.nat(12), fc.nat(4));
    const writes = fc.array(fc.tuple(timed, fc.boolean()), { maxLength: 4 });
    const reads = fc.array(fc.tuple(timed, fc.option(fc.nat(3), { nil: undefined })), { maxLength: 3 });
    const model = {
      initial: undefined,
      key: String,
      step: (state, { type, value }) =>
        type === 'write' ? { value } : state?.value === value ? (state ?? {}) : undefined,
    };
    await fc.assert(
      fc.property(writes, reads, (ws, rs) => {
        const history = [
          ...ws.map(([[at, length], fails], i) => write(String(i), at, at + length, fails && 'failed')),
          ...rs.map(([[at, length], value]) => read(value?.toString(), at, at + length)),
        ];
        const calls = history.map((one) => ({
          ...one,
          callTime: one.invokedMillis,
          returnTime: one.error ? Infinity : one.completedMillis,
        }));
        const { verdict } = findLinearization({ ...model, key: (state) => String(state?.value) }, calls);
        const found = checkRegister(history);
        expect(found.type).toBe(verdict);
        if (found.counterexample) expect(checkRegister(found.counterexample).type).toBe('not-linearizable');
      }),
      { numRuns: 1000 },
    );
  });
});
