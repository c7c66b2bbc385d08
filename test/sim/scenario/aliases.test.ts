import { expect, it } from 'vitest';

import { renderRun, violationLines } from '../../../sim/runner/report-text.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import { withAliases } from '../../../sim/scenario/aliases.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';

function scenarioWith(names: string) {
  const [rare, limits, clear, ...checkers] = names.split(' ');
  const text = `
name: aliases
cluster: {store: 3}
timeline:
  - {at: 0ms, ${rare}: {host: servers, active: 10%..90%}}
  - {at: 100ms, ${limits}: off}
  - {at: 200ms, ${clear}: all}
expect: {always: [${checkers.join(', ')}], internal-rules: false}
duration: 1s`;
  return readScenario(text, 'aliases.yaml', '.');
}

it('runs aliases like the current names, reports both, and prints only the current ones', async () => {
  const old = 'rare atlas mend snapshots-true quota-kept claims-kept';
  const current = 'rare-paths fault-limits clear-faults snapshots-match quota-enforced claims-stay-bound';
  const report = await simulate(scenarioWith(old), { seed: 1, engine });
  expect(await simulate(scenarioWith(current), { seed: 1, engine })).toEqual(report);
  expect(Object.keys({ ...report.steps, ...report.checkers }).sort()).toEqual(
    `${old} ${current}`.split(' ').sort(),
  );
  expect(renderRun(scenarioWith(old), { ...report, realMillis: 1 })).toMatch(
    /: snapshots-match .*\n.*: quota-enforced .*\n.*: claims-stay-bound .*\n {2}not tested/,
  );
});

it('keeps the released names of faults and violated checkers in JSON', () => {
  const faults = { 'skipped-by-limits': 2, 'exit-on-disk-damage': 1 };
  const violations = [{ checker: 'quota-enforced', atMillis: 0, message: 'too many pods' }];
  const report = withAliases({ steps: {}, checkers: {}, faults, violations });
  expect(report.faults).toEqual({ ...faults, spared: 2, 'died-of-harm': 1 });
  expect(report.violations[0].checker).toBe('quota-kept');
  expect(violationLines(report)[0]).toContain('quota-enforced');
});
