import { expect, it } from 'vitest';

import { periodicRules } from '../../../sim/scenario/controller-run/periodic-work.ts';

const every = (millis: number, describe: (i: number) => object) =>
  Array.from({ length: 5 }, (_, i) => ({
    kind: 'Db',
    name: 'a',
    fields: [],
    atMillis: i * millis,
    ...describe(i),
  }));
const counter = every(1000, (i) => ({ fields: ['status.checks', ...(i === 2 ? ['status.phase'] : [])] }));

it.each([
  ['a counter', counter, ['Db:status.checks']],
  ['a growing list', every(30_000, (i) => ({ fields: [`status.history[${i}].id`] })), ['Db:status.history']],
  ['new keys', every(30_000, (i) => ({ fields: [`status.runs.r${i}`] })), ['Db:status.runs']],
  [
    'a series of objects',
    every(60_000, (i) => ({ kind: 'Job', name: `db-backup-2026-0${i}` })),
    ['Job/db-backup-*'],
  ],
  ['a hot loop beside a counter', [...counter, ...every(100, () => ({ fields: ['status.id'] }))], []],
  ['a loop that replaces a pod', every(2000, () => ({ kind: 'Pod' })), []],
  ['endless rollouts', every(30_000, () => ({ fields: ['spec.template.metadata.labels.a'] })), []],
])('derives the rules for %s', (_, activity, rules) => {
  expect(periodicRules(activity)).toEqual(rules);
});
