import { Option, type Command } from 'commander';

import { pairRuns } from '../../../../sim/scenario/remedy/pair.ts';
import { parameterOption } from '../../flags/parameter-option.ts';
import { policySyntaxHelp } from '../../flags/policy-option.ts';
import { addReplaceOptions } from './replace-options.ts';

/** Adds the argument and the flags that select a scenario. */
export function addScenarioArguments(command: Command): Command {
  command
    .argument('[scenario]', 'path of a YAML file, or the name of a shipped scenario (see `drydock sim list`)')
    .option(
      '--swarm',
      'generate the scenario from the seed: a store, a cluster or one component, with its workloads and its faults',
    )
    .option(
      '--scope <scope>',
      'with --swarm, generate only this kind of scenario: store, cluster or component (default: the seed decides)',
    )
    .option('--component <names>', 'with --swarm, run only these comma-separated components, each alone')
    .addOption(
      new Option(
        '--only <run>',
        'of a scenario with a remedy, select the run without it or the run with it; replay, shrink and history default to outage',
      ).choices(pairRuns),
    )
    .addOption(
      parameterOption("value of one of the scenario's parameters, in place of its default; repeatable"),
    )
    .option('--policy <policy>', `scheduling policy, in place of the scenario's: ${policySyntaxHelp}`);
  return addReplaceOptions(command);
}
