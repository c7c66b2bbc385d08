/** Runs scenarios, and stores their results so that an interrupted comparison can resume. */

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';

import type { ClusterState } from '../../../sim/cluster/cluster-state.ts';
import type { Checker, Observation } from '../../../sim/cluster/observations.ts';
import { runTimedSimulation, type TimedReport } from '../../../sim/runner/scenario-run.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import type { RawScenario } from '../../../sim/scenario/raw-scenario.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { CpuTime } from './cpu-time.ts';
import { scenarioText } from '../../../sim/scenario/scenario-text.ts';

type Change = Observation & { readonly type: 'object-changed' };

export interface StoredRun {
  readonly scenarioHash: string;
  readonly report: TimedReport;
  /** The objects at the end of the run. */
  readonly objects: readonly ApiObject[];
  /** Every change of an object. */
  readonly changes: readonly Change[];
  readonly cpuSeconds: number;
}

export class StoredRuns {
  readonly #directory: string;
  readonly #resumes: boolean;

  constructor(directory: string, resumes: boolean) {
    mkdirSync(directory, { recursive: true });
    this.#directory = directory;
    this.#resumes = resumes;
  }

  async get(name: string, raw: RawScenario, seed: number): Promise<StoredRun> {
    const file = join(this.#directory, `${name}.json.gz`);
    const text = scenarioText(raw);
    const scenarioHash = createHash('sha256').update(text).digest('hex');
    if (this.#resumes && existsSync(file)) {
      const stored = JSON.parse(gunzipSync(readFileSync(file)).toString()) as StoredRun;
      if (stored.scenarioHash === scenarioHash) return stored;
    }
    const scenario = readScenario(text, raw.name, process.cwd());
    let last: ClusterState | undefined;
    const changes: Change[] = [];
    const recorder: Checker = {
      name: 'final-state',
      factTypes: ['object-changed'],
      observe: (fact, state) => {
        last = state;
        if (fact.type === 'object-changed') changes.push({ ...fact, previous: undefined });
        return undefined;
      },
      finish: () => undefined,
    };
    const cpu = new CpuTime();
    // The run continues after other violations, so that a known bug hides neither an unknown one nor the final state.
    const report = await runTimedSimulation(scenario, {
      seed,
      log: true,
      recorders: [recorder],
      // These violations show that the cluster will not settle.
      isFatal: ({ checker }) => ['no-stalls', 'cluster-converges', 'no-hot-loop'].includes(checker),
    });
    const json = JSON.stringify({
      scenarioHash,
      report,
      objects: [...(last?.all() ?? [])],
      changes,
      cpuSeconds: cpu.seconds,
    });
    writeFileSync(`${file}.new`, gzipSync(json, { level: 1 }));
    renameSync(`${file}.new`, file);
    return JSON.parse(json) as StoredRun;
  }
}
