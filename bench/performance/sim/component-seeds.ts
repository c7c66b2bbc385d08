import { generateComponentScenario } from '../../../sim/swarm/component/generate.ts';
import { components } from '../../../sim/swarm/component/registry.ts';
import { assert } from '../../../src/base/assert.ts';
import type { BenchCase } from './bench-case.ts';
import { CpuTime } from './cpu-time.ts';
import { describeFailure } from './runs.ts';
import { runAnyScenario } from '../../../sim/swarm/runner/scenario-run.ts';

const cpuSecondsEach = 2;

/** Measures the seeds of each component, including their generation and the JIT's warm-up. */
export const componentSeeds: BenchCase = {
  name: 'component-seeds',
  rows: [...components.map(({ name }) => name), 'median'].map((id) => ({
    id,
    title: id,
    unit: 'per CPU minute',
  })),
  async measure(quick) {
    const rates: Record<string, number> = {};
    for (const component of components) {
      const cpu = new CpuTime();
      let seed = 0;
      do {
        const report = await runAnyScenario(generateComponentScenario(component, ++seed), { seed });
        assert(report.verdict === 'passed', () => describeFailure(report));
      } while (cpu.seconds < (quick ? 0 : cpuSecondsEach));
      rates[component.name] = (60 * seed) / cpu.seconds;
    }
    return {
      ...rates,
      median: Object.values(rates).toSorted((a, b) => a - b)[(components.length - 1) >> 1]!,
    };
  },
};
