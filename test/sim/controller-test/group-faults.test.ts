import { describe, expect, it } from 'vitest';

import { groupFaults } from '../../../sim/controller-test/group-faults.ts';

const crash = (change: number, number = 1) => ({ fault: 'crash', change, after: `create Pod ${number}` });
const hide = (change: number) => ({ fault: 'hide', change });
const hideEvent = (change: number) => ({ fault: 'hide', change, event: 'delete Pod 1' });
const stale = (restart: number) => ({ fault: 'stale', change: 1, restart });

describe('the grouping of faults into runs', () => {
  it('puts one fault into each change, and lets the types take turns', () => {
    expect(groupFaults([crash(2), crash(2, 2), crash(1), hideEvent(3), hide(1)])).toEqual([
      [crash(1), crash(2)],
      [hideEvent(3)],
      [hide(1)],
      [crash(2, 2)],
    ]);
  });

  it('checks the state between two skipped changes', () => {
    expect(groupFaults([1, 2, 3].map(hide))).toEqual([[hide(1), hide(3)], [hide(2)]]);
  });

  it('limits the restarts of a run', () => {
    expect(groupFaults([6, 5, 4, 3, 2, 1].map(stale))).toEqual([[2, 3, 4, 5, 6].map(stale), [stale(1)]]);
  });
});
