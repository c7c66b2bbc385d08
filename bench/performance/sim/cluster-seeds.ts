import { assert } from '../../../src/base/assert.ts';
import { SimulationThread } from '../../../sim/runner/simulation-thread.ts';
import { scenarioText } from '../../../sim/search/swarm/generate-scenario.ts';
import type { BenchCase } from './bench-case.ts';
import { CpuTime } from './cpu-time.ts';
import { describeFailure, residentMegabytes } from './runs.ts';
import { clusterRollout } from './scenarios.ts';

export const seedsDefault = 200;
/** The number of equal parts of the sweep. Each prints one line. */
const parts = 10;
/** Each part needs a seed. */
export const seedsMin = parts;

interface Part {
  readonly seeds: number;
  readonly cpuSeconds: number;
  /** The largest resident size of the process after any seed. */
  readonly megabytes: number;
}

/** Measures the speed and memory of a sweep of cluster seeds, on the worker thread that `drydock sim` uses. */
export const clusterSeeds: BenchCase = {
  name: 'cluster-seeds',
  rows: [
    { id: 'seeds', title: '3 servers and 3 agents, 30 simulated s', unit: 'per core-hour' },
    { id: 'warm', title: '… in the second half of the sweep', unit: 'per core-hour' },
    { id: 'resident', title: '… peak memory of the process', unit: 'MB' },
    { id: 'growth', title: '… growth of the peak in the second half', unit: 'MB' },
    { id: 'replaced', title: '… workers replaced because of their memory', unit: 'workers' },
  ],
  async measure(quick, { seeds = quick ? seedsMin : seedsDefault }) {
    const text = scenarioText(clusterRollout);
    const source = { type: 'text', text, file: clusterRollout.name, directory: process.cwd() } as const;
    const thread = new SimulationThread({ source, twice: false });
    const all: Part[] = [];
    const seedsBefore = (part: number): number => Math.floor((part * seeds) / parts);
    try {
      for (let part = 0; part < parts; part++)
        all.push(await runPart(thread, seedsBefore(part) + 1, seedsBefore(part + 1)));
    } finally {
      await thread.terminate();
    }
    return {
      seeds: seedsPerHour(all),
      warm: seedsPerHour(all.slice(parts / 2)),
      resident: peakMegabytes(all),
      growth: peakMegabytes(all) - peakMegabytes(all.slice(0, parts / 2)),
      replaced: thread.workersStarted - 1,
    };
  },
};

/** Runs the seeds from `first` to `last` and prints their figures. Throws if one fails. */
async function runPart(thread: SimulationThread, first: number, last: number): Promise<Part> {
  const cpu = new CpuTime();
  let megabytes = 0;
  for (let seed = first; seed <= last; seed++) {
    const report = await thread.run(seed);
    assert(report.verdict === 'passed', () => describeFailure(report));
    megabytes = Math.max(megabytes, residentMegabytes());
  }
  const part = { seeds: last - first + 1, cpuSeconds: cpu.seconds, megabytes };
  const each = (part.cpuSeconds / part.seeds).toFixed(2);
  const rate = seedsPerHour([part]).toFixed(0);
  const line = `seeds ${first}..${last}: ${each} CPU s each, ${rate} per core-hour, ${megabytes.toFixed(0)} MB\n`;
  process.stderr.write(process.stderr.isTTY ? `\r\x1b[K${line}` : line);
  return part;
}

function seedsPerHour(all: readonly Part[]): number {
  const seeds = all.reduce((sum, part) => sum + part.seeds, 0);
  return (3600 * seeds) / all.reduce((sum, part) => sum + part.cpuSeconds, 0);
}

function peakMegabytes(all: readonly Part[]): number {
  return Math.max(...all.map(({ megabytes }) => megabytes));
}
