import { describe, expect, it } from 'vitest';

import { systematicFaults } from '../../../sim/controller-test/generate-plans.ts';

/** Each line has a change, a time and a point, and ends with `by` for a write of the controller. */
function faultsOf(type: string, lines: string[]) {
  const events = lines.map((line, revision) => {
    const [change, millis, verb, kind, count, by] = line.split(' ');
    const point = `${verb} ${kind} ${count}`;
    return {
      change: +change,
      atMillis: +millis,
      verb,
      kind,
      point,
      name: 'a',
      field: 'x',
      revision,
      isByController: by === 'by',
    };
  });
  const checkpoints = [...new Set(events.map(({ change }) => change))].map((change) => ({ change }));
  return systematicFaults({ events, checkpoints, watched: ['App', 'Job', 'Node', 'Pod', 'Service'] }).filter(
    ({ fault }) => fault === type,
  );
}

describe('the systematic faults', () => {
  const job = [
    '1 0 create App 1',
    '1 1 create Service 1 by',
    '1 2 create Job 1 by',
    '1 3 status App 1 by',
    '1 9 status Job 1',
  ];

  it('start with a crash between a creation and the status that records it', () => {
    expect(faultsOf('crash', job)[0].after).toBe('create Job 1');
  });

  it('first hide the event that ends a pause', () => {
    const end = ['1 9000 status Pod 1', '1 9001 status Job 2', '1 9002 status App 2 by'];
    expect(faultsOf('hide', [...job, ...end])[0].event).toBe('status Pod 1');
  });

  it('hide an update that the controller builds on', () => {
    expect(faultsOf('hide', ['1 0 create App 1', '1 1 update Node 1 by', '1 2 update Node 2 by'])).toEqual([
      { fault: 'hide', change: 1, event: 'update Node 1' },
    ]);
  });

  it('leave a deleted object in one informer while its successor is due', () => {
    const again = [
      '2 20 delete Service 1',
      '2 21 delete Job 1',
      '3 30 create Service 1 by',
      '3 31 create Job 1 by',
    ];
    expect(faultsOf('hide', [...job, ...again]).filter(({ only }) => only)).toEqual([
      { fault: 'hide', change: 2, only: 'Job' },
      { fault: 'hide', change: 2, only: 'Service' },
    ]);
  });
});
