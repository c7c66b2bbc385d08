import { readFileSync, rmSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { parseScenario } from '../../sim/scenario/parse-scenario.ts';
import type { Scenario } from '../../sim/scenario/scenario.ts';
import { runLive } from '../../sim/live/run-live.ts';
import { drydock } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';

function scenario(name: string): Scenario {
  const read = (path: string): string => readFileSync(`scenarios/${path}`, 'utf8');
  const parsed = parseScenario(read(`${name}.yaml`), `${name}.yaml`, read);
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  return parsed.value;
}

/**
 * Scenarios with the steps and faults that must occur. `npm run soak -- scenarios --real` runs all scenarios.
 */
const scenarios = [
  ['leader-partition', { steps: { cut: 1, scale: 1, heal: 1 } }],
  ['host-reboot', { steps: { crash: 2, restart: 2 }, faults: { crash: 1, 'crash-silent': 1 } }],
  ['agent-repairs', { steps: { 'expire-certificates': 1, 'flush-network': 4 } }],
] as const;

describe('a scenario on test hosts', requires('test-hosts'), () => {
  for (const [name, expected] of scenarios) {
    it(`${name} passes every checker`, async () => {
      const progress: string[] = [];
      const report = await runLive(scenario(name), {
        seed: 1,
        drydock: [process.execPath, drydock],
        onProgress: (line) => progress.push(line),
      });
      expect(report.violations, progress.join('\n')).toEqual([]);
      expect(report).toMatchObject({ verdict: 'passed', ...expected });
      expect(report.events).toBeGreaterThan(200);
      if (report.folder !== undefined) rmSync(report.folder, { recursive: true });
    }, 120_000);
  }
});
