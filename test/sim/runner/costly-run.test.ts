import { expect, it } from 'vitest';

import { costHint } from '../../../sim/runner/costly-run.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { workload } from '../application/application-manifests.ts';
import { engine } from '../engine/engine.ts';
import { storeCheckers } from '../../../sim/checks/checkers/registry.ts';
import { scenarioText } from '../../../sim/scenario/scenario-text.ts';

const lean = { servers: 1, agents: 1, 'control-plane': 'lean', timing: 'default' };
const off = { 'internal-rules': false };
const base = { name: 'a', cluster: { servers: 3, agents: 3 }, expect: {}, duration: '1h' };
const parse = (fields) => parseScenario({ ...base, ...fields }, 's.yaml', () => '');

it.each([
  [{}, /control-plane: lean.*internal-rules/],
  [{ duration: '1s', timeline: [{ at: '1h', crash: 'agent-1' }] }, /control-plane: lean/],
  [{ duration: '1s', cluster: { ...lean, agents: 20 } }, /with `internal-rules: false` in expect\n/],
  [{ duration: '1m' }, /^$/],
  [{ timeline: [{ at: '1s', crash: 'server-2' }] }, /^$/],
  [{ workload: { kv: { clients: 1, keys: 1 } } }, /^$/],
  [{ cluster: lean, expect: off }, /^$/],
])('the hint for %j matches %s', (fields, hint) => {
  expect(costHint(parse(fields).value)).toMatch(hint);
});

it('rejects internal-rules: false together with built-in checkers', () => {
  expect(parse({ expect: { ...off, always: ['no-hot-loop'] } }).error[0]).toContain('remove one');
});

it('keeps all checkers of a store beside a named one, unless the internal rules are off', () => {
  const checkersWith = (more) =>
    parse({ cluster: { store: 3 }, expect: { always: ['linearizable'], ...more } }).value.expect.always;
  expect(checkersWith({}).toSorted()).toEqual(storeCheckers.toSorted());
  expect(checkersWith(off)).toEqual(['linearizable']);
});

it('checks and explains assertions without internal rules, from data as from text', async () => {
  const fields = {
    cluster: { ...lean, provider: 'disks' },
    objects: [workload('web', { replicas: 1 })],
    timeline: [{ at: '10s', crash: 'agent-1' }],
    expect: { ...off, always: [{ 'pods-running': { 'at-least': 1 }, from: '9s' }] },
    duration: '11s',
  };
  const times = [];
  const onProgress = (millis) => times.push(millis);
  const report = await simulate(parse(fields).value, { seed: 1, engine, onProgress });
  expect(report.checkers).toEqual({ 'pods-running': 'violated' });
  expect(report.chain[0].text).toContain('agent-1');
  expect(times.at(-1)).toBe(report.simulatedMillis);
  const { value } = parseScenario(scenarioText({ ...base, ...fields }), 's.yaml', () => '');
  expect((await simulate(value, { seed: 1, engine })).traceHash).toBe(report.traceHash);
});
