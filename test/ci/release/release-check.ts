/** Runs the steps that have no result for the source, and records each result as soon as it is known. */
import type { Steps } from '../steps.ts';
import type { Check, Result, Results, State } from './results.ts';
import type { Source } from './source.ts';
import type { Step } from './step-table.ts';
import { featureNames } from '../../features.ts';

export class ReleaseCheck {
  readonly results: Results;
  readonly #source: Source;
  readonly #isMet: (requirement: string) => boolean;
  readonly #checks = new Map<Step, readonly Check[]>();

  constructor(source: Source, results: Results, isMet: (requirement: string) => boolean) {
    this.#source = source;
    this.results = results;
    this.#isMet = isMet;
  }

  /** Returns the parts of a step that have their own results. */
  checksOf(step: Step): readonly Check[] {
    const source = this.#source;
    const checks =
      this.#checks.get(step) ??
      step.files?.map((name) => ({ name, ...source.digestsOfTest(name) })) ??
      (step.parts ?? [step]).map(({ name, inputs = [] }) => ({
        name,
        ...source.digestsOf(inputs, step.features ?? featureNames),
      }));
    this.#checks.set(step, checks);
    return checks;
  }

  select(step: Step, ...states: readonly State[]): Check[] {
    return this.checksOf(step).filter((check) => states.includes(this.results.stateOf(check)));
  }

  hasPassed(step: Step): boolean {
    return this.select(step, 'failed', 'out of date', 'not run').length === 0;
  }

  /** Returns what has no result for this source, or left out tests that this machine can run. */
  pendingOf(step: Step): Check[] {
    const incomplete = this.select(step, 'passed').filter((check) =>
      this.results.currentOf(check)!.leftOut.some(this.#isMet),
    );
    return [...this.select(step, 'out of date', 'not run'), ...incomplete];
  }

  allowRetry(steps: readonly Step[], reason: string): void {
    const failed = steps.flatMap((step) => this.select(step, 'failed'));
    if (failed.length === 0)
      throw new Error('--retry has no effect: nothing selected has failed on this source');
    for (const check of failed) this.#record(check, 'retry', { reason });
  }

  /** Stops after the first step that has failed, now or earlier on this source. */
  async run(steps: readonly Step[], runner: Steps): Promise<void> {
    const done = new Set<string>();
    for (const step of steps) {
      const pending = this.pendingOf(step);
      for (const command of pending.length > 0 ? (step.setup ?? []) : []) {
        const name = command.join(' ');
        if (!done.has(name) && !(await runner.run(name, command)))
          throw new Error(`failed to prepare the step ${step.name}: see the output of ${name}`);
        done.add(name);
      }
      if (step.files !== undefined) await this.#runFiles(pending, runner);
      else for (const check of pending) await this.#runCommands(step, check, runner);
      if (!this.hasPassed(step)) return;
    }
  }

  /** Runs all commands, so that one attempt shows all failures. */
  async #runCommands(step: Step, check: Check, runner: Steps): Promise<void> {
    const { commands = [] } = step.parts?.find(({ name }) => name === check.name) ?? step;
    const successes: boolean[] = [];
    for (const command of commands) successes.push(await runner.run(command.join(' '), command));
    this.#record(check, successes.includes(false) ? 'failed' : 'passed');
  }

  async #runFiles(checks: readonly Check[], runner: Steps): Promise<void> {
    const files = checks.map(({ name }) => name);
    const options = {
      env: { DRYDOCK_THOROUGH: '1', DRYDOCK_STRICT_TESTS: '1' },
      onResult: ({ file, state, leftOut }) =>
        this.#record(checks[files.indexOf(file)]!, state === 'failed' ? 'failed' : 'passed', { leftOut }),
    } satisfies Parameters<Steps['test']>[2];
    await Promise.all([runner.test('system', files, options), runner.test('slow', files, options)]);
  }

  #record(check: Check, outcome: Result['outcome'], details: Partial<Result> = {}): void {
    const [changed] = this.#source.listChanges();
    if (changed !== undefined)
      throw new Error(
        `failed to record the result of ${check.name}: ${changed} has changed during the check`,
      );
    this.results.add({ ...check, outcome, commit: this.#source.commit, leftOut: [], reason: '', ...details });
  }
}
