import { expect, it, vi } from 'vitest';

import { verdictText } from '../../../sim/runner/report-text.ts';
import { readScenario } from '../../../sim/runner/source.ts';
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

it('fails an incomplete test of the library with failOn, and otherwise warns', async () => {
  // An extension object keeps the runs on this thread.
  const idle = {
    name: 'idle',
    cluster: { store: 1 },
    expect: {},
    duration: '1s',
    extensions: [{ actions: { unused: { perform() {} } } }],
  };
  const failOn = 'incomplete';
  expect(await runScenario(idle)).toMatchObject({ verdict: 'passed', outcome: 'incomplete' });
  expect(await sweepScenario(idle, { seeds: 2, failOn })).toMatchObject({ outcome: 'failed' });
  await expect(assertScenario(idle, { seeds: 2, failOn })).rejects.toThrow(/violated +fail-on/);
  await expect(runScenario(idle, { failOn: 'all' })).rejects.toThrow('invalid failOn "all"');
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  await assertScenario(idle, { failOn: 'error' });
  const strict = { ...idle, expect: { complete: true } };
  await expect(assertScenario(strict, { seeds: 2 })).rejects.toThrow(/violated +complete/);
  expect(await sweepScenario(strict, { seeds: 2, failOn: 'warning' })).toMatchObject({ outcome: 'failed' });
  await assertScenario(strict, { failOnGaps: 'none' });
  await assertScenario(idle);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('idle is incomplete'), expect.anything()]]);
  warn.mockRestore();
});

it.each([
  ['incomplete', [{ untested: ['a'] }, {}], 'passed'],
  ['warning', [{ untested: ['a'] }, { untested: ['a', 'b'] }], 'incomplete'],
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
    const effects = reasons.map((reason) => ({ tookEffect: reason === undefined, reason }));
    sweep.add({ verdict: 'passed', violations: [], effects, untested: reasons.filter(Boolean) });
  }
  expect(sweep.result()).toEqual({ outcome: 'incomplete', untested: ['b'] });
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
