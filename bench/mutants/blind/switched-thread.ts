import { setEnvironmentData } from 'node:worker_threads';

import { SimulationThread, type SimulationJob } from '../../../sim/runner/simulation-thread.ts';
import { cpuSeconds } from '../trial-process.ts';
import { switchesKey, type Switches } from './switches.ts';
import type { AnySource } from '../../../sim/dispatch/source.ts';

interface SwitchedRun {
  /** Missing if the run was stopped, or if the thread threw. */
  readonly report?: Awaited<ReturnType<SimulationThread['run']>>;
  readonly failure?: string | undefined;
  /** The bugs whose guards were called, whether they were on or not, the latest first. */
  readonly reached: readonly string[];
}

/** Runs seeds with some of the planted bugs turned on. */
export class SwitchedThread {
  readonly #job: SimulationJob<AnySource>;
  readonly #switches: Switches;
  #thread: SimulationThread<AnySource>;

  constructor(source: AnySource, names: readonly string[]) {
    this.#job = { script: 'dispatch-worker', source, twice: false };
    this.#switches = {
      names,
      enabled: new Int32Array(new SharedArrayBuffer(4 * names.length)),
      lastEffects: new Float64Array(new SharedArrayBuffer(8 * names.length)),
    };
    setEnvironmentData(switchesKey, this.#switches);
    this.#thread = new SimulationThread(this.#job);
  }

  /**
   * A bug may make a run loop forever. Such a run is stopped, and does not count as a failure. A `continuation` other
   * than 0 runs the seed's scenario with other timing.
   */
  async run(
    seed: number,
    continuation: number,
    bugs: readonly string[],
    cpuSecondsMax: number,
  ): Promise<SwitchedRun> {
    const { names, enabled, lastEffects } = this.#switches;
    enabled.set(names.map((name) => Number(bugs.includes(name))));
    lastEffects.fill(0);
    const result = await this.#runUntil(seed, continuation, cpuSeconds() + cpuSecondsMax);
    const reached = [...names.keys()]
      .filter((i) => lastEffects[i]! > 0)
      .toSorted((a, b) => lastEffects[b]! - lastEffects[a]!);
    return { ...result, reached: reached.map((i) => names[i]!) };
  }

  terminate(): Promise<void> {
    return this.#thread.terminate();
  }

  async #runUntil(
    seed: number,
    continuation: number,
    deadline: number,
  ): Promise<Omit<SwitchedRun, 'reached'>> {
    const job = { ...this.#job, ...(continuation > 0 && { reseed: { atMillis: 0, seed: continuation } }) };
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<undefined>((resolve) => {
      timer = setInterval(() => cpuSeconds() > deadline && resolve(undefined), 1000);
    });
    try {
      const report = await Promise.race([this.#thread.run(seed, job), timeout]);
      if (report === undefined) {
        await this.#thread.terminate();
        this.#thread = new SimulationThread(this.#job);
        return {};
      }
      const [violation] = report.violations;
      return { report, failure: violation && `${violation.checker}: ${violation.message.split('\n')[0]}` };
    } catch (error) {
      return { failure: String(error) };
    } finally {
      clearInterval(timer);
    }
  }
}
