import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';

import type { Command } from 'commander';

import {
  measuredHeading,
  measuredText,
  measureScenario,
  measuringScenarioOf,
} from '../../../../sim/live/measure/measure-scenario.ts';
import { loadUnmeasured, readScenario } from '../../../../sim/runner/source.ts';
import { writeFileAtomically } from '../../../host/files/atomic-file.ts';
import { checkOutputs } from '../../../host/files/output-path.ts';
import { integerOption, usageError } from '../../../host/options.ts';
import { stdoutColors } from '../../../host/terminal/colors.ts';
import { requireLinux } from '../../system-support.ts';

interface MeasureFlags {
  readonly out?: string;
  readonly repeats: string;
  readonly json?: boolean;
}

const repeatsMax = 20;

/** Adds `drydock sim measure`. */
export function addMeasureCommand(sim: Command): void {
  sim
    .command('measure')
    .description("run a scenario's images on this machine, and write their behaviours for simulations")
    .argument('<scenario>', 'path of a YAML file')
    .option(
      '--out <file>',
      "output file (default: the file of the scenario's key measured, or else NAME.measured.yaml next to the scenario)",
    )
    .option('--repeats <n>', 'how often to replace a pod of each workload, to time its start and stop', '3')
    .option('--json', 'print the result as JSON')
    .addHelpText(
      'after',
      `
It uses the scenario's objects, images, nodes and \`service\` clients, and does not run its timeline.

Examples:
  drydock sim measure shop.yaml --out measured.yaml
  drydock sim test manifests/ --behaviours measured.yaml`,
    )
    .action(measure);
}

async function measure(file: string, flags: MeasureFlags): Promise<void> {
  requireLinux('sim measure');
  const repeats = integerOption('--repeats', flags.repeats, 1, repeatsMax);
  const { scenario, directory } = loadUnmeasured(file);
  if (scenario.cluster.nodes.length === 0 || scenario.manifests.length === 0)
    throw usageError(
      `cannot measure ${file}, because it has no application; give it \`objects\` and \`agents\``,
    );
  const named = scenario.raw.measured && relative('', resolve(directory, scenario.raw.measured));
  const path =
    flags.out ??
    named ??
    join(dirname(file), `${basename(file).replace(/\.(?:ya?ml|json)$/, '')}.measured.yaml`);
  const measuring = readScenario(measuringScenarioOf(scenario), scenario.file, directory);
  checkOutput(path);
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
  const result = await measureScenario(measuring, {
    clients: scenario.givenClients,
    repeats,
    onProgress: (line) => process.stderr.write(`${line}\n`),
  });
  const text = await measuredText(result, measuring, path);
  checkOutput(path);
  writeFileAtomically(existsSync(path) ? realpathSync(path) : path, text, 0o644);
  const { behaviours, unmeasured } = result;
  const lines = [
    `${stdoutColors.green('✔')} ${path}: measured ${behaviours.length} ${behaviours.length === 1 ? 'container' : 'containers'}`,
    ...(unmeasured.length === 0 ? [] : ['Not measured:', ...unmeasured.map((one) => `  ${one}`)]),
    ...(path === named
      ? []
      : [`To simulate with it, add \`measured: ${relative(directory, path)}\` to ${file}.`]),
  ];
  const output =
    flags.json === true ? JSON.stringify({ file: path, behaviours, unmeasured }, null, 2) : lines.join('\n');
  // Exit explicitly, because the run's open connections would keep the process alive.
  process.stdout.write(`${output}\n`, () => process.exit(0));
}

/** Only an earlier result may be replaced. */
function checkOutput(path: string): void {
  checkOutputs({ flag: '--out', path });
  const stats = statSync(path, { throwIfNoEntry: false });
  if (
    stats === undefined ||
    (stats.isFile() && (stats.size === 0 || readFileSync(path, 'utf8').startsWith(measuredHeading)))
  )
    return;
  throw usageError(
    `invalid --out: it would overwrite ${path}, which is not the result of a measurement; choose another path`,
  );
}
