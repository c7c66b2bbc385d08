import { expect, it } from 'vitest';

import { readScenario } from '../../../sim/runner/source.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';

const scenarioWith = (fault: string) =>
  readScenario(
    `name: slow
cluster: {servers: 1, agents: 1, control-plane: lean}
timeline:
  - {at: 3s, slow-backend: {${fault}, for: 2s}}
  - {at: 3s, apply: {apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: a}]}}}
  - {when: {pods-running: {count: 1}}, heal: all}
expect: {always: []}
duration: 1s`,
    'slow.yaml',
    '.',
  );

it.each([
  ['host: agents, backend: runtime, by: 1ms', false],
  ['host: agents, backend: runtime, by: 1ms, errors: 100%', true],
  ['host: servers, backend: store, by: 600ms', true],
  ['host: servers, backend: watch-cache, by: 1s', true],
])('starts a pod despite {%s}; after the fault: %s', async (fault, isLate) => {
  const log: string[] = [];
  const report = await simulate(scenarioWith(fault), { seed: 1, engine, onLog: (line) => log.push(line) });
  expect(report.violations).toEqual([]);
  expect(Number.parseFloat(log.find((line) => line.includes('action=heal'))!) >= 5).toBe(isLate);
});

it('rejects errors for a proxy', () => {
  expect(() => scenarioWith('host: agents, backend: proxy, by: 1s, errors: 1%')).toThrow('remove errors');
});
