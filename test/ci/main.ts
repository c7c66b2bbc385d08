/** The program of .ci/run. It imports no package, because it starts before `npm ci`. */
import { existsSync, mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';

import { removeCgroups, rootCgroups } from '../../src/host/namespaces/cgroups.ts';
import { sampleNumber } from '../thorough.ts';
import { readCosts, writeCosts } from './costs.ts';
import { addResults, findHead, readHistory, writeHistory, type History } from './history.ts';
import { planRun, usage, type Plan } from './plan.ts';
import { listTestFiles, root } from './projects.ts';
import type { FileResult } from './result-reporter.ts';
import { Steps, type RunOptions } from './steps.ts';

const cgroup = `drydock-test-costs-${process.pid}`;
const head = findHead();
const largeCpuSecondsMin = 100;

function saveResults(results: readonly FileResult[]): History {
  const history = { ...addResults(readHistory(), results, head), sample: sampleNumber };
  writeHistory(history);
  return history;
}

/** Saves each failure at once, so that an interrupted run does not forget it. */
const saving: RunOptions = { onResult: (result) => result.state === 'failed' && saveResults([result]) };

/**
 * System files have deadlines, which a slow machine misses if a large one shares its two cores. `nice` cannot protect
 * them from slow files either, because it does not act across cgroups.
 */
async function runSystemThenSlow(files: readonly string[], steps: Steps): Promise<boolean> {
  const large = readCosts().flatMap(({ file, cpuSeconds }) =>
    cpuSeconds >= largeCpuSecondsMin && files.includes(file) ? [file] : [],
  );
  const small = files.filter((file) => !large.includes(file));
  const env = { VITEST_MAX_WORKERS: String(Math.ceil(availableParallelism() / 2)) };
  const successes = [
    await steps.test('system', large, { ...saving, env }),
    await steps.test('system', small, saving),
    await steps.test('slow', files, saving),
  ];
  return !successes.includes(false);
}

/** Stops at the first tier that fails. The steps of a tier run side by side. */
async function runTiers({ isWhole, files }: Plan, steps: Steps): Promise<boolean> {
  const tiers = [
    () => (isWhole || !existsSync(join(root, 'node_modules')) ? [steps.run('npm ci')] : []),
    () => [steps.run('npm run build'), ...(isWhole ? [steps.run('npm run check')] : [])],
    () => [steps.run('.ci/install-tools'), ...(isWhole ? [steps.run('npm test', undefined, saving)] : [])],
    // Commands in later tests would find a cluster in the default directory. `npm ci` erases this one.
    () => [
      isWhole
        ? steps.run('npm start -- --once --data-dir node_modules/.cache/cluster')
        : steps.test('unit', files, saving),
    ],
    () => [runSystemThenSlow(files, steps)],
  ];
  for (const start of tiers) {
    if ((await Promise.all(start())).includes(false)) return false;
  }
  return true;
}

function startMeasuring(): void {
  const tree = rootCgroups().find(({ controllers }) => controllers === undefined)?.directory;
  if (tree === undefined || process.getuid?.() !== 0)
    throw new Error('cannot measure CPU time: run --measure as root, on a machine with a cgroup2 mount');
  mkdirSync(join(tree, cgroup));
  process.env['DRYDOCK_TEST_CGROUP'] = join(tree, cgroup);
  process.env['DRYDOCK_MEASURE'] = '1';
}

function saveCosts(results: readonly FileResult[]): void {
  const files = listTestFiles('slow', 'system');
  const costs = readCosts().filter(({ file }) => files.includes(file));
  const isNew = (file: string): boolean => !costs.some((cost) => cost.file === file);
  // A file that this machine skips must not lose the cost that another machine measured.
  const measured = results
    .filter(
      ({ file, state }) =>
        files.includes(file) && (state === 'passed' || (state === 'skipped' && isNew(file))),
    )
    .map(({ file, cpuSeconds, wallSeconds }) => ({ file, cpuSeconds: cpuSeconds!, wallSeconds }));
  writeCosts([...new Map([...costs, ...measured].map((cost) => [cost.file, cost])).values()]);
}

async function run(plan: Plan): Promise<boolean> {
  if (plan.measure) startMeasuring();
  process.env['DRYDOCK_STRICT_TESTS'] = '1';
  process.env['DRYDOCK_SAMPLE'] = String(sampleNumber);
  console.log(plan.summary);
  const steps = new Steps();
  const hasPassed = await runTiers(plan, steps);

  const history = saveResults(steps.results);
  const failed = history.failed.filter((name) => steps.results.some(({ file }) => file === name));

  steps.printSummary();
  console.log(plan.summary);
  if (failed.length > 0) console.log(`Repeat these files with .ci/run --failed:\n  ${failed.join('\n  ')}`);
  console.log(
    hasPassed ? 'The selected tests passed.' : 'The run failed. No tier after the failed one has run.',
  );
  if (plan.measure) {
    saveCosts(steps.results);
    await removeCgroups([process.env['DRYDOCK_TEST_CGROUP']!]);
  }
  return hasPassed;
}

async function main(args: readonly string[]): Promise<void> {
  if (args.includes('--help')) return console.log(usage);
  const plan = planRun(args, readHistory());
  if (plan.list) return console.log([...plan.files, plan.summary].join('\n'));
  if (!(await run(plan))) process.exitCode = 1;
}

await main(process.argv.slice(2)).catch((error: Error) => {
  console.error(`.ci/run: ${error.message}`);
  process.exitCode = 2;
});
