import type { Command } from 'commander';

import { addReplayRecordingCommand } from './replay-recording.ts';
import { addFgdCommand } from './fgd.ts';
import { addPerfCommand } from './perf.ts';
import { addPodsCommand } from './pods.ts';
import { addCompareCommand, addReplayCommand } from './replay.ts';
import { addReproduceCommand } from './reproduce.ts';
import { addSweepCommand } from './sweep.ts';
import { addTraceCommand } from './trace.ts';
import { addWhatIfCommand } from './whatif.ts';

/** Adds `drydock bench` and its subcommands. */
export function addBenchCommand(program: Command): void {
  const bench = program.command('bench').description('compare and benchmark scheduling policies');
  addReplayCommand(bench);
  addCompareCommand(bench);
  addSweepCommand(bench);
  addWhatIfCommand(bench);
  addTraceCommand(bench);
  addReplayRecordingCommand(bench);
  addReproduceCommand(bench);
  addFgdCommand(bench);
  addPerfCommand(bench);
  addPodsCommand(bench);
}
