import { Option, type Command } from 'commander';

import { tuneEngineForGuests } from '../../../../sim/runner/engine-tuning.ts';
import { includeSecretsOption } from '../../../../sim/runner/exported-scenario.ts';
import { guardOutputs } from '../../../../sim/runner/output-guard.ts';
import { failLevels, gapLevels } from '../../../../sim/search/fail-on.ts';
import { usageError } from '../../../host/options.ts';
import { loadSubcommands } from '../../load-commands.ts';
import type { SimOptions } from './run.ts';
import { addScenarioArguments } from './scenario-arguments.ts';
import { seedOption } from '../../flags/seed-options.ts';

/** The subcommands, in the order of the help. */
const subcommands = {
  test: { load: async () => (await import('./test/test.ts')).addTestCommand },
  measure: { load: async () => (await import('./measure.ts')).addMeasureCommand },
  list: { load: async () => (await import('./list.ts')).addListCommand },
  shrink: { load: async () => (await import('./shrink.ts')).addShrinkCommand },
  replay: { load: async () => (await import('./replay.ts')).addReplayCommand },
  view: { load: async () => (await import('./view.ts')).addViewCommand },
  history: { load: async () => (await import('./history.ts')).addHistoryCommand },
  schema: { load: async () => (await import('./schema.ts')).addSchemaCommand },
};

export async function addSimCommand(program: Command): Promise<void> {
  const sim = defineSimCommand(program);
  await loadSubcommands(sim, subcommands);
  // The compile cache is valid only for code that is loaded before V8's flags change.
  if (sim.commands.length === 0) await import('./run.ts');
}

function defineSimCommand(program: Command): Command {
  return addScenarioArguments(program.command('sim'))
    // Flags that follow a subcommand belong to the subcommand.
    .enablePositionalOptions()
    .hook('preSubcommand', (sim, subcommand) => {
      const given = sim.options.find((option) => sim.getOptionValueSource(option.attributeName()) === 'cli');
      if (given !== undefined)
        throw usageError(
          `${given.long} has no effect before "${subcommand.name()}": move it after that word`,
        );
    })
    .hook('preAction', tuneEngineForGuests)
    .hook('preAction', (_, action) => {
      // A swarm seed has no credentials of the user.
      const { includeSecrets, swarm } = action.opts<Partial<SimOptions>>();
      if (includeSecrets !== true && swarm !== true) guardOutputs();
    })
    .description(
      'run a failure scenario with a simulated network, disks and clocks; the seed determines the run',
    )
    .addOption(seedOption('seed of a single run'))
    .option('--seeds <from..to>', 'sweep: run every seed in this range')
    .option(
      '--minutes <time>',
      'sweep: start new seeds until this many minutes have passed; with --swarm and without --seeds, the store gets about two thirds of the time, and coverage steers the seeds of stores and clusters',
    )
    .option(
      '--first-seed <n>',
      'with --minutes: repeat the search that started at this seed (default: random)',
    )
    .option('--fail-fast', 'sweep: start no more seeds after the first failure')
    .option(
      '--details',
      'print the metrics that have no bound; in a sweep, also list the steps, faults, probes, checkers and code paths that the seeds reached',
    )
    .option('--jobs <n>', 'number of threads for a sweep (default: one per core)')
    .option(
      '--shard <i/n>',
      'run only shard i of n of a sweep: every nth seed, starting at offset i (from 0)',
    )
    .option('--check-determinism', 'run each seed twice and fail at the first event that differs')
    .addOption(
      new Option(
        '--fail-on <level>',
        'what fails a run or a sweep besides gaps: violations, or also warnings; incomplete is warning with --fail-on-gaps all (default: error)',
      ).choices(failLevels),
    )
    .addOption(
      new Option(
        '--fail-on-gaps <level>',
        'unless it is none, an incomplete run or sweep fails (default: all, or none with `expect.complete: false` or --swarm)',
      ).choices(gapLevels),
    )
    .option('--log', "print the cluster's log with simulated timestamps")
    .option(
      '--decisions <file>',
      'write scheduling decisions to this file, for `drydock explain pod NAME --log FILE`',
    )
    .option('--print', 'print the scenario instead of running it')
    .option(...includeSecretsOption)
    .option(
      '--real',
      'run in real time on this machine; servers and agents are a local cluster, in which each container runs its own image',
    )
    .option(
      '--out <dir>',
      "with --real: new directory for the run's logs and history (default: one below ~/.local/share/drydock/runs)",
    )
    .option('--keep', 'with --real: after a failure, leave the cluster running for inspection with kubectl')
    .option('--json', 'print the report as JSON')
    .addHelpText(
      'after',
      `
Examples:
  drydock sim test ./manifests
  drydock sim list
  drydock sim leader-crash --seed 7
  drydock sim ./my-scenario.yaml --seeds 1..100
  drydock sim pair-dns --only remedy
  drydock sim byzantine-switch --real
  drydock sim --swarm --minutes 10
  drydock sim --swarm --scope cluster --seeds 1..100
  drydock sim --swarm --component replicaset --seeds 1..1000
  drydock sim --swarm --seeds 1..20 --check-determinism
  drydock sim --swarm --seed 4711 --print
  drydock sim shrink --swarm --seed 4711
  drydock sim replay --swarm --seed 4711 --from 8s
  drydock sim view --swarm --seed 4711
  drydock sim history --swarm --seed 4711 --format edn

Exit codes:
  0  everything was tested and held, apart from accepted gaps, or an outage with a remedy was reproduced
  1  a checker reported a violation, the test is incomplete, the level of --fail-on was reached,
     an outage was not reproduced or not remedied, or a swarm sweep never reached a situation that it must cover
  2  the scenario or a flag is invalid
  130  a sweep was interrupted; it first reports the seeds that have finished`,
    )
    .action(async (file: string | undefined, options: SimOptions) =>
      (await import('./run.ts')).runScenario(file, options),
    );
}
