import { Option, type Command } from 'commander';

import { exportHistory, historyFormats, type HistoryFormat } from '../../../../sim/runner/history-export.ts';
import { addScenarioArguments } from './scenario-arguments.ts';
import { checkOutputs, writeOutput } from '../../../host/files/output-path.ts';
import { loadScenario } from '../../../../sim/runner/source.ts';
import { scenarioSourceOf, selectSingleRun, type SwarmFlags } from '../../../../sim/dispatch/source.ts';
import { withoutCredentials } from '../../../../sim/runner/output-guard.ts';
import { parseSeed } from '../../../../sim/runner/seeds.ts';
import { seedOption } from '../../flags/seed-options.ts';

interface HistoryOptions extends SwarmFlags {
  readonly seed?: string;
  readonly format: HistoryFormat;
  readonly out?: string;
}

/** Adds `drydock sim history`. */
export function addHistoryCommand(sim: Command): void {
  addScenarioArguments(sim.command('history'))
    .description('export the history of a run for an external checker')
    .addOption(seedOption('seed of the run'))
    .addOption(
      new Option(
        '--format <format>',
        "jsonl: one line per call and return; edn: Jepsen's format, for Knossos and Elle; porcupine: Porcupine operations; raft: a trace for the TLA+ specification of etcd's raft",
      )
        .choices(historyFormats)
        .default('jsonl'),
    )
    .option('--out <file>', 'output file (default: standard output)')
    .addHelpText(
      'after',
      `
Examples:
  drydock sim history leader-crash --seed 7 --format edn --out history.edn
  drydock sim history --swarm --scope store --seed 11 --format raft --out trace.ndjson`,
    )
    .action(async (file: string | undefined, options: HistoryOptions) => {
      const seed = parseSeed(options.seed);
      const scenario = loadScenario(scenarioSourceOf(selectSingleRun(file, options)), seed);
      checkOutputs({ flag: '--out', path: options.out });
      const text = await exportHistory(scenario, seed, options.format);
      if (options.out === undefined) process.stdout.write(text);
      else writeOutput({ flag: '--out', path: options.out }, withoutCredentials(text));
    });
}
