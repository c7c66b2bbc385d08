import { describe, expect, it } from 'vitest';

import { ObjectTracker } from '../../../sim/scenario/controller-run/object-tracker.ts';
import { compareCheckpoint } from '../../../sim/scenario/controller-run/state/compare.ts';
import { learnNoise } from '../../../sim/scenario/controller-run/state/noise.ts';
import { referenceOf } from '../../../sim/scenario/controller-run/state/reference.ts';
import { findRace } from '../../../sim/controller-test/races.ts';

const object = (name: string, fields: object = {}, metadata: object = {}, kind = 'ConfigMap') => ({
  apiVersion: 'v1',
  kind,
  metadata: { name, namespace: 'default', ...metadata },
  ...fields,
});

/** Returns the symptoms of the last run, whose objects the controller has written. The others are fault-free. */
function symptoms(runs: object[][], ignore: string[] = []): string[] {
  const checkpoints = runs.map((objects) => {
    const tracker = new ObjectTracker({ monotonicMillis: () => 0 }, ignore);
    tracker.change = 1;
    for (const [i, one] of objects.entries()) tracker.add(one, false, i + 1).event.isByController = true;
    return [tracker.describe([1], 0)];
  });
  const faultFree = checkpoints.slice(0, -1);
  return compareCheckpoint(checkpoints.at(-1), referenceOf(faultFree, learnNoise(faultFree))).map(
    ({ message }) => message,
  );
}

describe('the comparison with fault-free runs', () => {
  it('ignores only the fields that differ between them', () => {
    const run = (token: string, size: string) => [object('a', { data: { token, size } })];
    expect(symptoms([run('x', '1'), run('y', '1'), run('z', '2')])).toEqual([
      'data.size of ConfigMap default/a is "2", but "1" without faults',
    ]);
  });

  it('recognizes generated names, and counts their objects', () => {
    const run = (...words: string[]) => [object('db-main'), ...words.map((word) => object(`db-${word}`))];
    expect(symptoms([run('1f'), run('9c'), run('77')])).toEqual([]);
    expect(symptoms([run('1f'), run('9c'), run('77', 'e0')])).toEqual([
      'there are 2 of ConfigMap default/db-*, but 1 without faults',
    ]);
    expect(symptoms([run('1f'), run('9c'), run('77').slice(1)])).toEqual([
      'ConfigMap default/db-main is missing',
    ]);
  });

  it('ignores generated keys of a map', () => {
    const run = (key: string) => [object('a', { data: { [key]: 'on' } })];
    expect(symptoms([run('k1'), run('k2'), run('k3')])).toEqual([]);
  });

  it('ignores times, addresses, order and the wording of conditions', () => {
    const run = (second: number, members: string[], reason: string, status = 'True') => [
      object('a', {
        status: {
          note: `10.244.0.${second} at 2026-01-01T00:00:0${second}Z`,
          members,
          conditions: [{ type: 'Ready', status, reason }],
        },
      }),
    ];
    const usual = run(1, ['a', 'b'], 'Created');
    expect(symptoms([usual, run(2, ['b', 'a'], 'Updated')])).toEqual([]);
    expect(symptoms([usual, run(1, ['a', 'b'], 'Created', 'False')])).toEqual([
      'status.conditions[Ready] of ConfigMap default/a is unset, but "True" without faults',
    ]);
  });

  it('ignores counters of attempts, but no other numbers', () => {
    const run = (count: number) => [
      object(
        'a',
        {
          status: { reconcileCount: count, sync: { retries: count }, members: count },
          spec: { retries: count },
        },
        { annotations: { 'example.com/attempts': String(count) } },
      ),
    ];
    expect(symptoms([run(1), run(2)])).toEqual([
      'spec.retries of ConfigMap default/a is "2", but "1" without faults',
      'status.members of ConfigMap default/a is "2", but "1" without faults',
    ]);
  });

  it('allows for the effects of a skipped change', () => {
    const key = 'ConfigMap default/a';
    const state = (fields: object) => ({
      key,
      fields,
      isWritten: true,
      isDerived: false,
      isInstalled: false,
    });
    const checkpoint = (changes: number[], objects: object[], deletions: string[] = []) => ({
      changes,
      change: changes.at(-1),
      objects,
      deletions,
      seen: [key],
      pauseMillis: 0,
    });
    const first = checkpoint([1], [state({})]);
    const runs = [[first, checkpoint([2], []), checkpoint([3], [state({ 'data.restartedAt': '<time>' })])]];
    const typesOf = (...later: object[]) =>
      compareCheckpoint([first, ...later], referenceOf(runs, learnNoise(runs))).map(({ type }) => type);
    expect(typesOf(checkpoint([2, 3], [state({})], [key]))).toEqual([]);
    expect(typesOf(runs[0][1], checkpoint([3], [state({})]))).toEqual(['differs']);
    expect(typesOf(runs[0][1], checkpoint([3], [state({})], [key]))).toEqual(['wrongly-deleted']);
  });

  it('does not print the data of a Secret', () => {
    const run = (key: string) => [object('a', { data: { key } }, {}, 'Secret')];
    expect(symptoms([run('b2xk'), run('bmV3')])).toEqual([
      'data.key of Secret default/a differs from its value without faults',
    ]);
  });

  it('follows the ignore rules', () => {
    const runs = [
      [object('a', { data: { count: '1' } })],
      [object('a', { data: { count: '2' } }), object('tmp-1')],
    ];
    expect(symptoms(runs)).toHaveLength(2);
    expect(symptoms(runs, ['configmap/tmp-*', '*:data.count'])).toEqual([]);
    expect(symptoms(runs, ['ConfigMap:data.co'])).toHaveLength(2);
  });
});

const node = (name: string, ...keys: string[]) =>
  object(name, { spec: { taints: keys.map((key) => ({ key, value: key })) } }, {}, 'Node');

/** Returns the checkpoints of a run in which the controller makes `writes` to a cluster with two nodes. */
function checkpointsAfter(...writes: object[]) {
  const tracker = new ObjectTracker({ monotonicMillis: () => 0 }, []);
  for (const name of ['a', 'b']) tracker.add(node(name), false, 0);
  tracker.change = 1;
  for (const [i, one] of writes.entries()) tracker.add(one, false, i + 1).event.isByController = true;
  return [tracker.describe([1], 0)];
}

it('ignores the order of items without names, but not their content', () => {
  expect(symptoms([[node('a', 'x', 'y')], [node('a', 'y', 'x')]])).toEqual([]);
  expect(symptoms([[node('a', 'x', 'y')], [node('a', 'y', 'y')]])).toHaveLength(2);
});

it('takes an installed object that was restored for one that was never changed', () => {
  const against = (run) => compareCheckpoint(checkpointsAfter(), referenceOf([run], learnNoise([run])));
  expect(against(checkpointsAfter(node('a', 'x'), node('a')))).toEqual([]);
  expect(against(checkpointsAfter(node('a', 'x')))).toMatchObject([{ type: 'differs' }]);
});

it.each([
  ['random names', [object('p')], [object('q')], undefined],
  ['a random choice of a node', [node('a', 'x')], [node('b', 'y')], undefined],
  [
    'a duplicate',
    [object('p')],
    [object('q'), object('r')],
    'the number of ConfigMap objects is 2 with seed 2, but 1 with seed 1',
  ],
  [
    'a leftover item',
    [node('a')],
    [node('a', 'x')],
    'the number of items in spec.taints of all Node objects is 1 with seed 2, but 0 with seed 1',
  ],
])('looks for a race in fault-free runs with %s', (_, first, second, message) => {
  const records = new Map(
    [first, second].map((writes, i) => [i + 1, { checkpoints: checkpointsAfter(...writes) }]),
  );
  expect(findRace(records)?.symptoms[0].message).toBe(message);
});
