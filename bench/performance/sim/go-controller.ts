import { join } from 'node:path';

import { assert } from '../../../src/base/assert.ts';
import { packageDirectory } from '../../../src/host/program.ts';
import { runTimedSimulation } from '../../../sim/runner/scenario-run.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import type { RawScenario } from '../../../sim/scenario/raw-scenario.ts';
import { scenarioText } from '../../../sim/search/swarm/generate-scenario.ts';
import type { BenchCase } from './bench-case.ts';
import { CpuTime } from './cpu-time.ts';
import { describeFailure, residentMegabytes } from './runs.ts';

/** The example operator creates a database, crashes once, and scales it. */
const raw: RawScenario = {
  name: 'go-controller',
  cluster: { servers: 1, agents: 2 },
  objects: [{ file: 'manifests' }],
  controllers: [{ name: 'database-operator', program: 'cmd/manager', image: 'example/database-operator' }],
  timeline: [
    { at: '30s', 'crash-at-write': { component: 'database-operator' } },
    { at: '+0s', patch: { database: 'db', merge: { spec: { replicas: 3 } } } },
  ],
  expect: { finally: [{ 'pods-running': { count: 4 } }] },
  duration: '120s',
};

export const goController: BenchCase = {
  name: 'go-controller',
  rows: [
    { id: 'speed', title: 'the Go example operator, with one crash', unit: 'simulated s per CPU s' },
    { id: 'resident', title: '… peak memory', unit: 'MB' },
    { id: 'growth', title: '… growth of the peak in the second half', unit: 'MB' },
  ],
  async measure(quick) {
    const scenario = readScenario(
      scenarioText(raw),
      raw.name,
      join(packageDirectory, 'examples/go-operator'),
    );
    let seed = 0;
    const runSeeds = async (count: number) => {
      const totals = { simulatedSeconds: 0, peakMegabytes: 0 };
      for (let i = 0; i < count; i++) {
        const report = await runTimedSimulation(scenario, { seed: ++seed });
        assert(report.verdict === 'passed', () => describeFailure(report));
        totals.simulatedSeconds += report.simulatedMillis / 1000;
        totals.peakMegabytes = Math.max(totals.peakMegabytes, residentMegabytes());
      }
      return totals;
    };
    await runSeeds(quick ? 1 : 5);
    const cpu = new CpuTime();
    const first = await runSeeds(quick ? 1 : 15);
    const second = await runSeeds(quick ? 1 : 15);
    return {
      speed: (first.simulatedSeconds + second.simulatedSeconds) / cpu.seconds,
      resident: Math.max(first.peakMegabytes, second.peakMegabytes),
      growth: Math.max(0, second.peakMegabytes - first.peakMegabytes),
    };
  },
};
