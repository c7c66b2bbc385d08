import { expect, it } from 'vitest';

import { compareSchedule, learnSchedules } from '../../../sim/scenario/controller-run/schedules.ts';

const schedule = { series: 'Job a-*', periodMillis: 60_000, count: 1, dependents: {} };

/** The user's change is at 0 s. `writes` are the seconds of the owner's status updates. */
function eventsOf(creations: number[], writes: number[] = [], suffix = 'x') {
  const write = (seconds: number) => ({
    atMillis: seconds * 1000,
    isByController: true,
    verb: 'status',
    uid: 'a',
  });
  const creation = { verb: 'create', series: schedule.series, ownerUid: 'a' };
  return [
    { atMillis: 0, isByController: false },
    ...writes.map(write),
    ...creations.map((seconds, i) => ({
      ...write(seconds),
      ...creation,
      uid: `${i}`,
      name: `a-${i}${suffix}`,
    })),
  ].toSorted((a, b) => a.atMillis - b.atMillis);
}

const heartbeats = Array.from({ length: 120 }, (_, i) => i + 0.9);

it.each([
  ['a duplicate', eventsOf([60, 62, 120]), [60, 62], 'duplicated'],
  ['a numbered duplicate', eventsOf([60, 62, 120], [], ''), [60, 62], 'duplicated'],
  ['a duplicate after a long outage', eventsOf([60, 100, 120, 180]), [60, 100], 'duplicated'],
  ['a recorded tick without its job', eventsOf([60, 180], [59.9, 119.9]), [119.9, 122], 'skipped'],
  ['a schedule that ends', eventsOf([60]), [60, 62], 'stopped'],
  ['a late job', eventsOf([60, 170, 180, 240]), [110, 169.9], ''],
  ['catching up', eventsOf([60, 190, 190, 240]), [110, 189.9], ''],
  ['a recorded tick that is made up for', eventsOf([60, 180, 180], [59.9, 119.9]), [119.9, 122], ''],
  ['a tick that was due in an outage', eventsOf([60, 180], [59.9]), [119, 122], ''],
  ['the same after a heartbeat', eventsOf([60, 180], heartbeats), [119.9, 122], ''],
  ['a timer that starts again', eventsOf([60, 175, 235]), [113, 115], ''],
  ['an immediate first job', eventsOf([1, 10, 70]), [1, 3], ''],
  ['one poll in each period', eventsOf([119, 121, 181], [], ''), [119, 121], ''],
])('compares %s', (_, events, seconds, verb) => {
  const disturbances = seconds.map((one) => one * 1000);
  const symptoms = compareSchedule(schedule, { events, disturbances, nowMillis: 245_000 });
  expect(symptoms.map(({ message }) => message.split(' ')[2]).join()).toBe(verb);
});

it('learns a schedule only from three even ticks', () => {
  expect(learnSchedules(eventsOf([1, 10, 70, 130]))).toEqual([schedule]);
  expect(learnSchedules(eventsOf([1, 10, 70]))).toEqual([]);
});
