/**
 * Runs the steps that have no result for the source, and records each result as soon as it is known.
 *
 * Invariants:
 * - A failure stands until the product that it ran changes, or a retry gives a reason.
 * - A carried result names a real pass of the same version and inputs, which no failure has followed.
 */
import { availableParallelism } from 'node:os';

import type { Steps } from '../steps.ts';
import { concerns } from './concerns.ts';
import type { Check, Result, Results } from './results.ts';
import type { Source } from './source.ts';
import type { Step } from './step-table.ts';
import { featureNames } from '../../features.ts';

export type State = 'passed' | 'carried' | 'failed' | 'out of date' | 'not run';

const listedNamesMax = 10;

export function listNames(all: readonly string[]): string {
  const names = [...new Set(all)];
  const more = names.length - listedNamesMax;
  return names.slice(0, listedNamesMax).join(', ') + (more > 0 ? `, and ${more} more` : '');
}

export class ReleaseCheck {
  readonly results: Results;
  readonly #source: Source;
  readonly #isMet: (requirement: string) => boolean;
  readonly #checks = new Map<Step, readonly Check[]>();
  readonly #repeated = new Set<Step>();
  readonly #nowMillis: () => number;
  #recordedMillis: number;

  constructor(
    source: Source,
    results: Results,
    isMet: (requirement: string) => boolean,
    nowMillis = () => performance.now(),
  ) {
    this.#source = source;
    this.results = results;
    this.#isMet = isMet;
    this.#nowMillis = nowMillis;
    this.#recordedMillis = nowMillis();
  }

  /** Returns the parts of a step that have their own results. They include failed test files that were then removed. */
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
    if (step.files === undefined) return checks;
    const removed = this.results.rows.filter(
      (row) => row.name.endsWith('.test.ts') && !source.hasFile(row.name) && this.#failureOf(row) === row,
    );
    return [...checks, ...removed];
  }

  #failureOf(check: Check): Result | undefined {
    const history = this.results.historyOf(check);
    if (!history.some(({ outcome }) => outcome === 'failed')) return undefined;
    const last = history.findLast(({ product }) => this.#source.hasProduct(product));
    return last?.outcome === 'failed' ? last : undefined;
  }

  /** Returns the result that decides the state of a check. */
  resultOf(check: Check): Result | undefined {
    const current = this.results.currentOf(check);
    return this.#failureOf(check) ?? (current?.outcome === 'failed' ? undefined : current);
  }

  stateOf(check: Check): State {
    const outcome = this.resultOf(check)?.outcome;
    if (outcome === undefined) return this.results.historyOf(check).length > 0 ? 'out of date' : 'not run';
    return outcome === 'retry' ? 'not run' : outcome;
  }

  select(step: Step, ...states: readonly State[]): Check[] {
    return this.checksOf(step).filter((check) => states.includes(this.stateOf(check)));
  }

  hasPassed(step: Step): boolean {
    return this.select(step, 'failed', 'out of date', 'not run').length === 0;
  }

  /** Returns what has no result for this source, or left out tests that this machine can run. */
  pendingOf(step: Step): Check[] {
    const incomplete = this.select(step, 'passed').filter((check) =>
      this.results.currentOf(check)!.leftOut.some(this.#isMet),
    );
    const carried = this.#repeated.has(step) ? this.select(step, 'carried') : [];
    return [...this.select(step, 'out of date', 'not run'), ...incomplete, ...carried];
  }

  allowRetry(steps: readonly Step[], reason: string): void {
    const failed = steps.flatMap((step) => this.select(step, 'failed'));
    if (failed.length === 0)
      throw new Error('--retry has no effect: nothing selected has failed on this product');
    for (const check of failed) this.#record(check, 'retry', { reason });
  }

  /** Makes the steps run even if their results were carried over. */
  allowRepeat(steps: readonly Step[]): void {
    if (!steps.some((step) => step.subject && this.select(step, 'carried', 'out of date').length > 0))
      throw new Error('--repeat has no effect: no selected step could be carried over');
    for (const step of steps) this.#repeated.add(step);
  }

  /** Records the long steps whose last pass still applies. */
  carryOver(steps: readonly Step[]): void {
    for (const step of steps) {
      for (const check of this.select(step, 'out of date')) {
        const { isCarried, reason } = this.#compareWithLastRun(step, check);
        if (isCarried) this.#record(check, 'carried', { reason });
      }
    }
  }

  /** Compares with the last real run, and not with a carried result, so that a chain of these cannot hide a change. */
  #compareWithLastRun({ subject }: Step, check: Check): { isCarried?: true; reason: string } {
    const last = this.results.historyOf(check).findLast(({ outcome }) => outcome !== 'carried');
    if (subject === undefined || last?.outcome !== 'passed') return { reason: '' };
    const repeated = (cause: string) => ({ reason: `repeated after its pass at ${last.commit}, ${cause}` });
    if (last.inputs !== check.inputs) return repeated('because its own files have changed');
    const changed = this.#source.listProductChanges(last.commit);
    if (changed === undefined) return repeated('because the clone lacks that commit');
    const concerning = changed.filter((path) => concerns(path, subject));
    if (concerning.length > 0) return repeated(`because of ${listNames(concerning)}`);
    return {
      isCarried: true,
      reason: `passed at ${last.commit}, and not repeated for ${listNames(changed)}`,
    };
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
      if (step.files !== undefined) await this.#runFiles(step, pending, runner);
      else for (const check of pending) await this.#runCommands(step, check, runner);
      if (!this.hasPassed(step)) return;
    }
  }

  /** Runs all commands, so that one attempt shows all failures. */
  async #runCommands(step: Step, check: Check, runner: Steps): Promise<void> {
    const { commands = [] } = step.parts?.find(({ name }) => name === check.name) ?? step;
    const successes: boolean[] = [];
    for (const command of commands) successes.push(await runner.run(command.join(' '), command));
    const hasPassed = !successes.includes(false);
    const { isCarried, reason } = this.#compareWithLastRun(step, check);
    const notes = [isCarried ? 'repeated on request' : reason, hasPassed && step.readNote?.()];
    this.#record(check, hasPassed ? 'passed' : 'failed', { reason: notes.filter(Boolean).join('; ') });
  }

  async #runFiles({ envOf }: Step, checks: readonly Check[], runner: Steps): Promise<void> {
    for (const [env = {}, group] of Map.groupBy(checks, ({ name }) => envOf?.(name))) {
      const files = group.map(({ name }) => name);
      const options = {
        env,
        onResult: ({ file, state, leftOut }) =>
          this.#record(group[files.indexOf(file)]!, state === 'failed' ? 'failed' : 'passed', { leftOut }),
      } satisfies Parameters<Steps['test']>[2];
      // Tests of real processes wait for half of their time, so the budget needs more workers than there are cores.
      const crowded = { ...options, env: { ...env, VITEST_MAX_WORKERS: String(availableParallelism() + 1) } };
      await Promise.all([runner.test('system', files, crowded), runner.test('slow', files, options)]);
    }
  }

  #record(check: Check, outcome: Result['outcome'], details: Partial<Result> = {}): void {
    const [changed] = this.#source.listChanges();
    if (changed !== undefined)
      throw new Error(
        `failed to record the result of ${check.name}: ${changed} has changed during the check`,
      );
    const seconds = Math.floor((this.#nowMillis() - this.#recordedMillis) / 1000);
    this.#recordedMillis += 1000 * seconds;
    const { commit } = this.#source;
    this.results.add({ ...check, outcome, commit, leftOut: [], reason: '', seconds, ...details });
  }
}
