import { expect, it } from 'vitest';

import { verdictText } from '../../../sim/runner/report-text.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import { itemGaps, openGapFields } from '../../../sim/scenario/gaps.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { workload } from '../application/application-manifests.ts';
import { engine } from '../engine/engine.ts';
import { assertScenario, runScenario, sweepScenario } from '../../../sim/runner/api.ts';
import { scenarioThresholds, SweepOutcome } from '../../../sim/runner/run-outcome.ts';

const run = (scenario) =>
  simulate(readScenario(JSON.stringify({ name: 'a', duration: '1s', ...scenario }), 's.yaml', '.'), {
    seed: 1,
    engine,
  });

it('reports each assertion whose selector never matched', async () => {
  const report = await run({
    cluster: { servers: 1, agents: 1, 'control-plane': 'lean' },
    objects: [workload('web')],
    expect: {
      always: [
        { name: 'typo', cel: "pods.withLabels({'app': 'wbe'}).all(p, p.isServing())" },
        {
          name: 'sound',
          cel: "pods.withLabels({'app': 'web'}).all(p, size('.all(') == 5) && jobs.all(j, false)",
        },
        { name: 'keys', cel: "pods.all(p, p.metadata.labels.all(key, key != ''))" },
      ],
      finally: [
        { 'pods-running': { count: 1 } },
        { name: 'filtered', cel: "pods.filter(p, p.metadata.name == 'db').all(p, false)" },
      ],
    },
  });
  expect(report.checkers).toMatchObject({ typo: 'not-exercised', sound: 'held', keys: 'held' });
  expect(report.untested).toEqual([
    expect.stringMatching(/^s.yaml:1: typo was not exercised: the selector app=wbe never/),
    expect.stringMatching(/^s.yaml:1: filtered was not exercised: /),
  ]);
  expect(verdictText(report)).toContain('incomplete');
});

it('does not show a run without checks as passed', async () => {
  const report = await run({ cluster: { store: 1 }, expect: {} });
  expect(report.verdict).toBe('passed');
  expect(verdictText(report)).toContain('incomplete');
});

// An extension object keeps the runs on this thread.
const idle = {
  name: 'idle',
  cluster: { store: 1 },
  workload: { kv: { clients: 1, keys: 1 } },
  timeline: [{ at: '0s', miss: true }],
  expect: { always: ['linearizable'] },
  duration: '1s',
  extensions: [{ actions: { miss: { perform: (_, { effect }) => effect('no luck') } } }],
};
const failure = { verdict: 'failed', outcome: 'incomplete' };

it('fails an incomplete test of the library, unless it opts out', async () => {
  for (const failOn of [undefined, 'error', 'warning', 'incomplete'])
    expect(await runScenario(idle, { failOn })).toMatchObject(failure);
  expect(await sweepScenario(idle, { seeds: 2 })).toMatchObject(failure);
  await expect(assertScenario(idle, { seeds: 2 })).rejects.toThrow(
    /was incomplete[^]*not tested[^]*accept: /,
  );
  await expect(runScenario(idle, { failOn: 'all' })).rejects.toThrow('invalid failOn "all"');
  await assertScenario(idle, { failOnGaps: 'none' });
  const lenient = { ...idle, expect: { ...idle.expect, complete: false } };
  await assertScenario(lenient, { seeds: 2, failOn: 'warning' });
  expect(await runScenario(lenient, { failOn: 'incomplete' })).toMatchObject(failure);
});

it('does not pass a scenario that measures nothing, whatever it accepts', async () => {
  const accept = ['no check was exercised', 'the cluster was idle'];
  const empty = { ...idle, workload: {}, timeline: [], expect: { accept, complete: false } };
  for (const report of [
    await runScenario(empty),
    await sweepScenario(empty, { seeds: 2, failOnGaps: 'none' }),
  ]) {
    expect(report).toMatchObject({ ...failure, untested: [expect.stringContaining('cannot be accepted')] });
    expect(report.accept).toBeUndefined();
  }
});

it('accepts each gap by a name that outlasts a change of lines and seeds', async () => {
  const timeline = [
    { at: '0s', miss: true },
    { at: '1ms', miss: true },
  ];
  const { accept } = await runScenario({ ...idle, timeline });
  expect(accept.slice(0, 2)).toEqual(['miss (1) had no effect', 'miss (2) had no effect']);
  const moved = (entries) => ({ ...idle, timeline, expect: { ...idle.expect, accept: entries } });
  expect(await sweepScenario(moved(accept), { seeds: 3 })).toMatchObject({
    verdict: 'passed',
    outcome: 'passed',
  });
  expect(await runScenario(moved(accept.slice(1)))).toMatchObject({
    ...failure,
    untested: [expect.stringContaining('miss had no effect')],
    accept: [...accept.slice(1), accept[0]],
  });
});

const withGaps = (isIdle, ...names) => ({
  untested: names,
  gaps: names.map((name) => ({ id: name, text: name, isIdle })),
});

it.each([
  ['incomplete', [withGaps(true, 'a'), {}], 'passed'],
  ['error', [withGaps(undefined, 'a'), {}], 'incomplete'],
  ['warning', [withGaps(true, 'a'), withGaps(true, 'a', 'b')], 'incomplete'],
  ['warning', [{ causes: [{ severity: 'warning', cause: 'a' }] }, {}], 'failed'],
  ['error', [{ causes: [{ severity: 'warning', cause: 'a' }] }], 'passed'],
])('with --fail-on %s, a sweep of %j is %s', (failOn, runs, outcome) => {
  const sweep = new SweepOutcome(scenarioThresholds({ failOn }, {}));
  for (const one of runs) sweep.add({ verdict: 'passed', violations: [], ...one });
  expect(sweep.result().outcome).toBe(outcome);
});

it('needs one seed of a sweep for each item, whatever the reasons of the others', () => {
  const sweep = new SweepOutcome();
  for (const reasons of [
    ['a', 'b', undefined],
    [undefined, 'c', 'b'],
  ]) {
    const effects = reasons.map((reason, line) => ({
      name: 'cut',
      line,
      tookEffect: reason === undefined,
      reason,
    }));
    sweep.add({
      verdict: 'passed',
      violations: [],
      ...openGapFields([...itemGaps('s', effects).values()], []),
    });
  }
  expect(sweep.result()).toMatchObject({ ...failure, accept: ['cut (2) had no effect'] });
});

it('lets the action of an extension report its effect', async () => {
  const actions = { silent: { perform() {} }, late: { perform: (_, { effect }) => effect(() => 'no luck') } };
  const timeline = [
    { at: '0s', silent: true },
    { at: '0s', late: true },
  ];
  const { effects } = await runScenario({
    name: 'a',
    cluster: { store: 1 },
    extensions: [{ actions }],
    timeline,
    expect: {},
    duration: '1s',
  });
  expect(effects).toMatchObject([{ tookEffect: true }, { tookEffect: false, reason: 'no luck' }]);
});
