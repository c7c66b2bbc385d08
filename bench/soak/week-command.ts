import { join } from 'node:path';

import type { Command } from 'commander';

import { runLive } from '../../sim/live/run-live.ts';
import { renderReal } from '../../sim/live/report-text.ts';
import { readScenario } from '../../sim/runner/source.ts';
import { generateWeek } from './generate-week.ts';
import { drydockCommand } from '../../src/host/program.ts';
import { positive } from '../performance/positive.ts';
import { scenarioText } from '../../sim/scenario/scenario-text.ts';

interface Options {
  readonly minutes: number;
  readonly seed?: number;
  readonly print?: boolean;
  readonly json?: boolean;
}

const root = join(import.meta.dirname, '../../..');

/** `npm run soak -- week`: puts a cluster of five test hosts through a week's worth of operations. */
export function addWeekCommand(program: Command): void {
  program
    .command('week')
    .description(
      'run upgrades, drains, crashes, full disks, certificate renewals and expiry, address changes and flushed rules on three servers and two agents while clients write',
    )
    .option('--minutes <n>', 'duration in minutes', positive, 60)
    .option('--seed <n>', 'seed for the events and their targets (default: a new one for each run)', positive)
    .option('--print', 'print the scenario for `drydock sim` instead of running it')
    .option('--json', 'print the report as JSON')
    .addHelpText(
      'after',
      `
Requires Linux, root, nftables and iproute2. It checks that no acknowledged write is lost, that histories are
linearizable, that watches have no gaps, that API lists are consistent, that no pod is bound twice, that agents
restore flushed rules and routes within 10 s, and that all pods run again within three minutes of each event.

Exit codes: 0 all checks passed; 1 a check failed, and the logs are kept; 2 usage error, or no test hosts available.

Examples:
  npm run soak -- week
  npm run soak -- week --minutes 15 --seed 7 --json`,
    )
    .action(async (options: Options) => process.exit(await soakWeek(options)));
}

async function soakWeek({
  minutes,
  json,
  print,
  seed = 1 + (Date.now() % 1_000_000),
}: Options): Promise<number> {
  const text = scenarioText(generateWeek(seed, minutes));
  if (print === true) {
    process.stdout.write(text);
    return 0;
  }
  const log = (line: string): void => void process.stderr.write(`${line}\n`);
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
  log(`a week of ${minutes} minutes, seed ${seed}`);
  const scenario = readScenario(text, `week-${seed}.yaml`, join(root, 'scenarios'));
  const report = await runLive(scenario, {
    seed,
    drydock: drydockCommand,
    onProgress: log,
  });
  process.stdout.write(
    json === true ? `${JSON.stringify(report, null, 2)}\n` : `${renderReal(scenario, report)}\n`,
  );
  return report.verdict === 'passed' ? 0 : 1;
}
