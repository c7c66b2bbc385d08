/** The program of .ci/release-check. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { areMet, requirements, type Requirement } from '../../requirements.ts';
import { root } from '../projects.ts';
import { Steps } from '../steps.ts';
import { parseOptions, usageOf } from './options.ts';
import { ReleaseCheck } from './release-check.ts';
import { Results } from './results.ts';
import { defaultResultsFile, Source } from './source.ts';
import { statusLines } from './status.ts';
import type { Step } from './step-table.ts';

/** Rejects a run that would stop after hours, and reports what it will leave out. */
function checkMachine(steps: readonly Step[]): void {
  const missing = steps.flatMap(({ name, findMissing }) =>
    (findMissing?.() ?? []).map((one) => `  ${name} needs ${one}`),
  );
  if (missing.length > 0)
    throw new Error(['cannot run all steps; name the others to run them', ...missing].join('\n'));
  if (steps.some(({ files }) => files !== undefined) && !areMet('request-recordings'))
    console.log(`This run leaves out the tests that need ${requirements['request-recordings'].description}.`);
}

async function main(args: readonly string[]): Promise<void> {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const { steps, selected, ...options } = parseOptions(args, version);
  if (options.help) return console.log(usageOf(steps));
  const source = new Source(root);
  const [changed] = source.listChanges();
  if (changed !== undefined) throw new Error(`${changed} is not committed: results apply only to a commit`);
  const results = new Results(options.results ?? defaultResultsFile, version);
  const check = new ReleaseCheck(
    source,
    results,
    (name) => name in requirements && areMet(name as Requirement),
  );

  if (!options.status) {
    if (options.retry !== undefined) check.allowRetry(selected, options.retry);
    if (options.repeat) check.allowRepeat(selected);
    else check.carryOver(selected);
    const pending = selected.filter((step) => check.pendingOf(step).length > 0);
    if (options.archiveFlags.length > 0 && !pending.some(({ name }) => name === 'archive'))
      throw new Error(
        `${options.archiveFlags[0]} has no effect, because archive has a result: use npm run release`,
      );
    checkMachine(pending);
    const runner = new Steps();
    await check.run(selected, runner);
    if (pending.length > 0) runner.printSummary();
  }
  console.log(`Release check of ${version} at ${source.commit}:`);
  console.log(statusLines(check, steps).join('\n'));
  if (!selected.every((step) => check.hasPassed(step))) process.exitCode = 1;
}

await main(process.argv.slice(2)).catch((error: Error) => {
  console.error(`.ci/release-check: ${error.message}`);
  process.exitCode = 2;
});
