/** Turns the arguments of .ci/release-check into the steps to run. */
import { parseArgs } from 'node:util';

import { readCosts } from '../costs.ts';
import { selectShard } from '../selection.ts';
import { defaultResultsFile } from './source.ts';
import { listSteps, type Step } from './step-table.ts';

const text = { type: 'string' } as const;
const flag = { type: 'boolean' } as const;
const options = { status: flag, help: flag, repeat: flag, results: text, retry: text };

function usageLineOf({ name, about, budgetMinutes, isOptional }: Step): string {
  return `  ${name.padEnd(12)} ${about} (${isOptional ? 'optional, ' : ''}${budgetMinutes} min)`;
}

export function usageOf(steps: readonly Step[]): string {
  return `Usage: .ci/release-check [STEP...] [--status | --retry REASON] [--repeat] [--results FILE] [FLAG...]

Runs the steps that have no result for the committed source, and stops after the first that fails. By default, it
selects all steps but the optional ones. Further flags go to npm run release.

${steps.map(usageLineOf).join('\n')}

A STEP can also be a test file, or one of tests-1 to tests-4 for a quarter of the files.

  --status         show the results, and run nothing
  --retry REASON   run again what failed on this product; the failure and the reason stay in the results
  --repeat         run a long step even if no change since its pass concerns it
  --results FILE   where the results are stored (default: ${defaultResultsFile})

It exits with 0 if all selected steps have passed, with 1 if not, and with 2 for any other error.`;
}

function selectStep(name: string, steps: readonly Step[]): Step {
  const tests = steps.find(({ files }) => files !== undefined)!;
  const quarter = /^tests-([1-4])$/.exec(name)?.[1];
  if (quarter !== undefined) return { ...tests, files: selectShard(readCosts(), `${quarter}/4`) };
  const step = tests.files!.includes(name)
    ? { ...tests, files: [name] }
    : steps.find((one) => one.name === name);
  if (step !== undefined) return step;
  throw new Error(
    `unknown step "${name}": expected a test file or one of ${steps.map((one) => one.name).join(', ')}`,
  );
}

/** Merges the selections of test files, so that they run side by side. */
function mergeTests(steps: readonly Step[]): Step[] {
  const files = [...new Set(steps.flatMap((step) => step.files ?? []))];
  return steps
    .filter((step, index) => steps.findIndex(({ name }) => name === step.name) === index)
    .map((step) => (step.files === undefined ? step : { ...step, files }));
}

export function parseOptions(args: readonly string[], version: string) {
  const isForeign = (arg: string): boolean =>
    arg.startsWith('--') && !Object.hasOwn(options, arg.slice(2).split('=')[0]!);
  const archiveFlags = args.some(isForeign) ? args.slice(args.findIndex(isForeign)) : [];
  const own = args.slice(0, args.length - archiveFlags.length);
  const { values, positionals } = parseArgs({ args: own, options, allowPositionals: true });
  const steps = listSteps(version, archiveFlags);
  const selected =
    positionals.length > 0
      ? mergeTests(positionals.map((name) => selectStep(name, steps)))
      : steps.filter(({ isOptional }) => !isOptional);

  if (values.status && values.retry !== undefined)
    throw new Error('conflicting flags: pass only one of --status and --retry');
  if (values.status && values.repeat) throw new Error('--repeat has no effect with --status');
  if (values.retry?.trim() === '') throw new Error('the reason is empty: give one');
  const runsArchive = !values.status && selected.some(({ name }) => name === 'archive');
  if (archiveFlags.length > 0 && !runsArchive)
    throw new Error(`${archiveFlags[0]} has no effect without a run of the step archive`);
  return { ...values, steps, selected, archiveFlags };
}
