import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { bundleSimulator } from '../../../bench/mutants/bundle.ts';
import { mutants } from '../../../bench/mutants/registry.ts';
import { isWitnessed } from '../../../bench/mutants/results.ts';
import { runTrial } from '../../../bench/mutants/trial-process.ts';
import { readPinnedSeed, regressionDirectory, witnessTrial } from '../../../bench/mutants/witness.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { shareOf } from '../../thorough.ts';
import { engine } from '../engine/engine.ts';

const rule =
  `every scenario in ${regressionDirectory} must be the witness of a mutant that reverts its fix, and fail with it. ` +
  'Otherwise replace it with a direct test: see docs/design/mutation-testing.md#regression-scenarios';

const files = readdirSync(regressionDirectory).map((name) => `${regressionDirectory}/${name}`);
const reversals = files.flatMap((file) =>
  mutants.filter(({ witnesses }) => witnesses.includes(file)).map((mutant) => [file, mutant.name, mutant]),
);

describe('regression scenarios', () => {
  it('are all witnesses of mutants', () => {
    const witnesses = new Set(reversals.map(([file]) => file));
    const others = files.filter((file) => !witnesses.has(file));
    expect(others, rule).toEqual([]);
  });

  it.each(files)('%s passes', async (file) => {
    const parsed = parseScenario(readFileSync(file, 'utf8'), file, () => '');
    if (!parsed.ok) throw new Error(parsed.error.join('\n'));
    const warn = vi.spyOn(process, 'emitWarning');
    onTestFinished(() => warn.mockRestore());
    const report = await simulate(parsed.value, { seed: readPinnedSeed(file), engine });
    expect(report).toMatchObject({ verdict: 'passed', violations: [] });
    expect(warn).not.toHaveBeenCalled();
  });

  // Only a sample runs, because each mutant needs its own bundle.
  it.each(shareOf(reversals, 4))('%s fails with the mutant %s', async (file, _name, mutant) => {
    // The bundle is below dist/, so that it resolves the packages in node_modules.
    mkdirSync('dist', { recursive: true });
    const directory = mkdtempSync(resolve('dist/mutants-'));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const result = await runTrial(await bundleSimulator(directory, mutant), witnessTrial(mutant, file));
    expect(result, rule).toSatisfy(isWitnessed);
  });
});
