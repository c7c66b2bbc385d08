import { join } from 'node:path';

import type { Command } from 'commander';

import { recordingFile } from '../../../../sim/scenario/recording/recording.ts';
import { UserError } from '../../../base/user-error.ts';
import { readSavedPage, recordPage, renderViewPage, servePage } from '../../../../sim/runner/view-page.ts';
import { shownVerdict } from '../../../../sim/scenario/shown-verdict.ts';
import { integerOption } from '../../../host/options.ts';
import { stdoutColors } from '../../../host/terminal/colors.ts';
import { addScenarioArguments } from './scenario-arguments.ts';
import { checkOutputs, writeOutput } from '../../../host/files/output-path.ts';
import { recordInput } from '../../../host/files/recorded-inputs.ts';
import { includeSecretsOption, type SecretsFlag } from '../../../../sim/runner/exported-scenario.ts';
import { scenarioSourceOf, selectSource, type SwarmFlags } from '../../../../sim/dispatch/source.ts';
import { parseSeed } from '../../../../sim/runner/seeds.ts';
import { seedOption } from '../../flags/seed-options.ts';

interface ViewOptions extends SwarmFlags, SecretsFlag {
  readonly seed?: string;
  readonly out?: string;
  readonly serve?: boolean;
  readonly port: string;
  readonly json?: boolean;
}

const savedRunFlags = new Set(['out', 'serve', 'port', 'json', 'includeSecrets']);

/** Adds `drydock sim view`. */
export function addViewCommand(sim: Command): void {
  addScenarioArguments(sim.command('view'))
    .description(
      'write a run as a self-contained, interactive HTML page; for a real run, name its directory instead of a scenario',
    )
    .addOption(seedOption('seed of the run'))
    .option('--out <file>', 'output file (default: NAME-SEED.html in the current directory)')
    .option('--serve', 'serve the page on 127.0.0.1 instead of writing it')
    .option('--port <n>', 'port for --serve; 0 selects a free port', '8080')
    .option('--json', 'print the recording as JSON instead of writing the page')
    .option(...includeSecretsOption)
    .addHelpText(
      'after',
      `
Examples:
  drydock sim view byzantine-switch
  drydock sim view --swarm --seed 11 --serve`,
    )
    .action(view);
}

async function view(file: string | undefined, options: ViewOptions, command: Command): Promise<void> {
  const saved = file === undefined ? undefined : readSavedPage(file, options);
  const source = scenarioSourceOf(selectSource(file, options));
  if (file !== undefined) recordInput(saved === undefined ? file : join(file, recordingFile));
  const [flag] =
    saved === undefined
      ? []
      : Object.keys(options).filter(
          (name) => !savedRunFlags.has(name) && command.getOptionValueSource(name) === 'cli',
        );
  if (flag !== undefined)
    throw new UserError(
      `${file} has a finished run, so only --out, --serve, --port, --json and --include-secrets apply to it`,
      {
        exitCode: 2,
      },
    );
  checkOutputs({ flag: '--out', path: options.out });
  const page = saved ?? (await recordPage(source, parseSeed(options.seed), options));
  const { recording, pair } = page;
  if (options.json === true) {
    process.stdout.write(
      `${JSON.stringify({ ...recording, ...(pair && { ...pair, remedy: pair.remedy.recording }) })}\n`,
    );
    return;
  }
  const html = renderViewPage(page);
  if (options.serve === true) {
    const url = await servePage(html, integerOption('--port', options.port, 0, 65_535));
    process.stdout.write(`${url} (press Ctrl-C to stop)\n`);
    return;
  }
  const { report, messages } = recording;
  const out = options.out ?? `${report.scenario}-${report.seed}.html`;
  writeOutput({ flag: '--out', path: out }, html);
  const seconds = (report.simulatedMillis / 1000).toFixed(1);
  const extent =
    saved === undefined
      ? `${seconds} simulated seconds, ${messages.length} packets`
      : `${seconds} seconds on a real cluster`;
  const summary = `${pair?.outcome.replace('-', ' ') ?? shownVerdict(report)}, ${extent}`;
  process.stdout.write(`${stdoutColors.green('✔')} ${out}: ${summary}; open it in a browser\n`);
}
