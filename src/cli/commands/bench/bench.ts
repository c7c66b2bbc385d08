import type { Command } from 'commander';

import { tuneHeapFor } from '../../../platform/os/engine-limits.ts';
import { loadSubcommands } from '../../load-commands.ts';

/** The subcommands, in the order of the help. */
const subcommands = {
  plan: { load: async () => (await import('./plan.ts')).addPlanCommand },
  replay: { load: async () => (await import('./replay.ts')).addReplayCommand },
  compare: { load: async () => (await import('./replay.ts')).addCompareCommand },
  suite: { load: async () => (await import('./suite.ts')).addSuiteCommand },
  sweep: { load: async () => (await import('./sweep.ts')).addSweepCommand },
  whatif: { load: async () => (await import('./whatif.ts')).addWhatIfCommand },
  trace: { load: async () => (await import('./trace.ts')).addTraceCommand },
  'replay-recording': { load: async () => (await import('./replay-recording.ts')).addReplayRecordingCommand },
  reproduce: { load: async () => (await import('./reproduce.ts')).addReproduceCommand },
  fgd: { load: async () => (await import('./fgd.ts')).addFgdCommand },
  perf: { load: async () => (await import('./perf.ts')).addPerfCommand },
  pods: { load: async () => (await import('./pods.ts')).addPodsCommand },
};

/** The subcommands that keep whole traces in memory. `sweep` does so only for policies, and those of `suite` are small. */
const replayingCommands = new Set(['replay', 'compare', 'whatif', 'reproduce']);

export function addBenchCommand(program: Command): Promise<void> {
  const bench = program
    .command('bench')
    .description('compare scheduling policies, and plan changes to a cluster')
    .hook('preAction', (_, action) => {
      if (replayingCommands.has(action.name())) tuneHeapFor('traces');
      if (action.name() === 'plan') tuneHeapFor('plans');
    });
  return loadSubcommands(bench, subcommands);
}
