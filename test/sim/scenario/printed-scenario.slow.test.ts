import { expect, it } from 'vitest';

import { loadRawScenario, loadScenario, readScenario } from '../../../sim/runner/source.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';
import { scenarioText } from '../../../sim/scenario/scenario-text.ts';

const source = { type: 'file', file: `${import.meta.dirname}/printed-scenario.yaml` } as const;

it('reads unquoted words by the types of their fields', () => {
  const { raw, notices } = loadScenario(source, 1);
  const [settings, pod, , lamp] = raw.objects;
  expect(raw.name).toBe('no');
  expect(settings.data).toEqual({ on: 'yes', note: 'It says:\nhello', long: 'two lines' });
  expect(pod.spec).toMatchObject({ hostNetwork: true, volumes: [{ configMap: { defaultMode: 0o644 } }] });
  expect(lamp.spec).toEqual({ lit: true, mode: 'off', untyped: 'n' });
  expect(raw.timeline.map(({ patch }) => patch.merge ?? patch.json[0].value)).toEqual([
    { spec: { lit: false, mode: 'on' } },
    true,
  ]);
  expect(notices).toContainEqual(expect.stringContaining('has unquoted text in data.on'));
});

it('prints a scenario with the same content and trace hash', async () => {
  const original = loadScenario(source, 1);
  const printed = readScenario(scenarioText(loadRawScenario(source, 1)), original.file, '.');
  expect(printed.raw).toEqual(original.raw);
  const { traceHash } = await simulate(original, { seed: 1, engine });
  expect(await simulate(printed, { seed: 1, engine })).toMatchObject({ verdict: 'passed', traceHash });
}, 120_000);
