import type { Command } from 'commander';

import { tuneHeapForPlans, tuneHeapForTraces } from './trace-heap.ts';

type AddCommand = (parent: Command) => void;

/** The subcommands, in the order of the help. Some of them need an API server, which takes long to load. */
const subcommands: ReadonlyMap<string, () => Promise<AddCommand>> = new Map([
  ['plan', async () => (await import('./plan.ts')).addPlanCommand],
  ['replay', async () => (await import('./replay.ts')).addReplayCommand],
  ['compare', async () => (await import('./replay.ts')).addCompareCommand],
  ['suite', async () => (await import('./suite.ts')).addSuiteCommand],
  ['sweep', async () => (await import('./sweep.ts')).addSweepCommand],
  ['whatif', async () => (await import('./whatif.ts')).addWhatIfCommand],
  ['trace', async () => (await import('./trace.ts')).addTraceCommand],
  ['replay-recording', async () => (await import('./replay-recording.ts')).addReplayRecordingCommand],
  ['reproduce', async () => (await import('./reproduce.ts')).addReproduceCommand],
  ['fgd', async () => (await import('./fgd.ts')).addFgdCommand],
  ['perf', async () => (await import('./perf.ts')).addPerfCommand],
  ['pods', async () => (await import('./pods.ts')).addPodsCommand],
]);

/** The subcommands that keep whole traces in memory. `sweep` does so only for policies, and those of `suite` are small. */
const replayingCommands = new Set(['replay', 'compare', 'whatif', 'reproduce']);

/** Returns a function that adds `drydock bench`: with the subcommand that `args` run, or else with all. */
export async function loadBenchCommand([command, subcommand = '']: readonly string[]): Promise<AddCommand> {
  const requested = command === 'bench' ? subcommands.get(subcommand) : undefined;
  const adders = await Promise.all(
    (requested ? [requested] : [...subcommands.values()]).map((load) => load()),
  );
  return (program) => {
    const bench = program
      .command('bench')
      .description('compare scheduling policies, and plan changes to a cluster');
    for (const add of adders) add(bench);
    bench.hook('preAction', (_, action) => {
      if (replayingCommands.has(action.name())) tuneHeapForTraces();
      if (action.name() === 'plan') tuneHeapForPlans();
    });
  };
}
