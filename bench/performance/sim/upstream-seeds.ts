import { tuneEngineForGuests } from '../../../sim/runner/engine-tuning.ts';
import { runTimedSimulation } from '../../../sim/runner/scenario-run.ts';
import { loadScenario, selectSource } from '../../../sim/runner/source.ts';
import type { BenchCase } from './bench-case.ts';
import { CpuTime } from './cpu-time.ts';
import { isStall } from './runs.ts';

/** Runs the same swarm seeds with drydock's controllers and scheduler, and with those of Kubernetes. */
export const upstreamSeeds: BenchCase = {
  name: 'upstream-seeds',
  rows: [
    { id: 'upstream', title: "a warm swarm seed with Kubernetes' controllers and scheduler", unit: 'CPU s' },
    { id: 'ratio', title: "… relative to drydock's", unit: 'times' },
    { id: 'resident', title: '… peak memory of the process', unit: 'MB' },
  ],
  async measure(quick) {
    tuneEngineForGuests();
    const source = selectSource(undefined, { swarm: true, replace: 'workloads,scheduler' });
    const [warmUpSeeds, seeds] = quick ? [1, 1] : [3, 20];
    const seconds = { ours: 0, upstream: 0 };
    for (let seed = 1; seed <= warmUpSeeds + seeds; seed++) {
      const upstream = loadScenario(source, seed);
      for (const side of ['ours', 'upstream'] as const) {
        const cpu = new CpuTime();
        // A bug of Kubernetes must not shorten its run.
        await runTimedSimulation(side === 'ours' ? { ...upstream, guests: [] } : upstream, {
          seed,
          isFatal: isStall,
        });
        if (seed > warmUpSeeds) seconds[side] += cpu.seconds;
      }
    }
    return {
      upstream: seconds.upstream / seeds,
      ratio: seconds.upstream / seconds.ours,
      resident: (process.resourceUsage().maxRSS * 1024) / 1e6,
    };
  },
};
