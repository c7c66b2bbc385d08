import { readFileSync, rmSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';

import { parseScenario } from '../../sim/scenario/parse-scenario.ts';
import type { Scenario } from '../../sim/scenario/scenario.ts';
import { runLive } from '../../sim/live/run-live.ts';
import { drydock } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';

function scenario(name: string, moreSteps: readonly object[]): Scenario {
  const read = (path: string): string => readFileSync(`scenarios/${path}`, 'utf8');
  const shipped = parse(read(`${name}.yaml`));
  const text = stringify({ ...shipped, timeline: [...shipped.timeline, ...moreSteps] });
  const parsed = parseScenario(text, `${name}.yaml`, read);
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  return parsed.value;
}

const isolateLeader = [
  { at: '+1s', cut: 'leader', as: 'alone' },
  { at: '+2s', scale: { rc: 'hello', replicas: 4 } },
  { at: '+4s', heal: 'alone' },
  { at: '+1s', scale: { rc: 'hello', replicas: 3 } },
];

/**
 * Scenarios with steps to append, and the steps and faults that must occur. `npm run soak -- scenarios --real` runs
 * all scenarios.
 */
const scenarios = [
  [
    'host-reboot',
    isolateLeader,
    { steps: { crash: 2, restart: 2, cut: 1, scale: 2, heal: 1 }, faults: { crash: 1, 'crash-silent': 1 } },
  ],
  ['agent-repairs', [], { steps: { 'expire-certificates': 1, 'flush-network': 4 } }],
] as const;

describe('a scenario on test hosts', requires('test-hosts'), () => {
  for (const [name, moreSteps, expected] of scenarios) {
    it(`${name} passes every checker`, async () => {
      const progress: string[] = [];
      const report = await runLive(scenario(name, moreSteps), {
        seed: 1,
        drydock: [process.execPath, drydock],
        onProgress: (line) => progress.push(line),
      });
      expect(report.violations, progress.join('\n')).toEqual([]);
      expect(report).toMatchObject({ verdict: 'passed', ...expected });
      expect(report.events).toBeGreaterThan(200);
      if (report.folder !== undefined) rmSync(report.folder, { recursive: true });
    }, 240_000);
  }
});
