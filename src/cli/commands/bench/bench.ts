import type { Command } from 'commander';

import { addAgainCommand } from './replay-recording.ts';
import { addFgdCommand } from './fgd.ts';
import { addPerfCommand } from './perf.ts';
import { addPodsCommand } from './pods.ts';
import { addCompareCommand, addReplayCommand } from './replay.ts';
import { addWhatIfCommand } from './whatif.ts';

/** `drydock bench`: experiments with scheduling policies. */
export function addBenchCommand(program: Command): void {
  const bench = program.command('bench').description('experiments with scheduling policies');
  addReplayCommand(bench);
  addCompareCommand(bench);
  addWhatIfCommand(bench);
  addAgainCommand(bench);
  addFgdCommand(bench);
  addPerfCommand(bench);
  addPodsCommand(bench);
}
