/** The command `drydock bench suite`. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Command } from 'commander';

import {
  compareWorkload,
  suiteBaselines,
  suitePreemption,
  suiteSeeds,
  suiteTable,
  suiteVersion,
  suiteWorkloads,
  workloadSection,
} from '../../../../bench/scheduling/experiments/suite.ts';
import { writePage } from '../../../../bench/scheduling/report/page.ts';
import { loadPolicy } from '../../../host/policies/load-policy.ts';
import { splitPolicies } from '../../../host/policies/policy-text.ts';
import { printJson, printTable } from './print-results.ts';
import { provenance } from './provenance.ts';
import { renderTable } from './result-tables.ts';
import { createTasks, runAll, threadsOption } from './run-options.ts';
import { withOutDirectory } from './out-directory.ts';

interface SuiteOptions {
  readonly policies?: string;
  readonly tuning?: boolean;
  readonly jobs?: string;
  readonly out: string;
  readonly json?: boolean;
}

/** Adds `drydock bench suite`. */
export function addSuiteCommand(bench: Command): void {
  bench
    .command('suite')
    .description('compare your policies with the built-in ones on a fixed set of generated workloads')
    .option('--policies <names>', 'comma-separated policies to add, as in kube-default+./mine.ts')
    .option('--tuning', 'use the seeds for tuning, instead of those for the result')
    .option('--out <dir>', 'directory for the report', 'suite-results')
    .option(...threadsOption)
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      `
Examples:
  drydock bench suite --tuning --policies 'kube-default+./mine.ts(weight=1),kube-default+./mine.ts(weight=2)'
  drydock bench suite --policies 'kube-default+./mine.ts(weight=2)'`,
    )
    .action((options: SuiteOptions) => withOutDirectory(options.out, (draft) => runSuite(options, draft)));
}

async function runSuite(options: SuiteOptions, draft: string): Promise<void> {
  const own = options.policies === undefined ? [] : splitPolicies(options.policies);
  // The runs report the warnings.
  for (const policy of own) await loadPolicy(policy, { warn: () => {} });
  const policies = [...new Set([...suiteBaselines, ...own])];
  const purpose = options.tuning === true ? 'tuning' : 'result';
  const seeds = suiteSeeds[purpose];
  const plans = suiteWorkloads.flatMap(({ trace }) =>
    policies.flatMap((policy) =>
      seeds.map((seed) => ({ trace, policy, seed, withFaults: false, defaultPreemption: suitePreemption })),
    ),
  );
  const runs = await runAll(createTasks(plans, undefined), options);
  const workloads = suiteWorkloads.map((workload) =>
    compareWorkload(
      workload,
      runs.filter((_, i) => plans[i]!.trace === workload.trace),
    ),
  );
  const warnings = workloads.flatMap(({ name, comparison }) =>
    comparison.warnings.map((line) => `${name}: ${line}`),
  );
  const record = { ...provenance(), suite: suiteVersion, purpose, seeds, workloads };
  const notes = [
    `Suite ${suiteVersion} of drydock ${record.drydock}, with the ${purpose} seeds ${seeds[0]}..${seeds.at(-1)}.` +
      (purpose === 'tuning' ? ' Report a run without --tuning.' : ''),
    `Values are means with 95% confidence intervals. * marks a significant difference from ${policies[0]}.`,
  ];
  const table = suiteTable(workloads);
  writeFileSync(join(draft, 'suite.json'), `${JSON.stringify(record, null, 2)}\n`);
  writePage(draft, {
    title: `Scheduling suite ${suiteVersion}`,
    notes,
    sections: [{ title: 'Means', table, notes: warnings }, ...workloads.map(workloadSection)],
    command: record.command,
  });
  if (options.json === true) printJson(record, warnings);
  else printTable(renderTable(table, [...notes, `Report: ${join(options.out, 'report.html')}`]), warnings);
}
