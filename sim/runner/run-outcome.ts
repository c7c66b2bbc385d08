/** Applies `--fail-on`, `--fail-on-gaps` and `expect.complete` to the runs of a scenario. */

import { isGap } from '../scenario/effects.ts';
import { pairVerdictOf, type Paired, type PairVerdict } from '../scenario/remedy/pair.ts';
import type { RunDefault, RunDifference, SimulationReport } from '../scenario/report.ts';
import {
  passingGapsText,
  decideOutcome,
  reaches,
  thresholdsOf,
  type FailFlags,
  type Outcome,
  type Thresholds,
} from '../search/fail-on.ts';

type SingleRun = Pick<
  SimulationReport,
  | 'verdict'
  | 'violations'
  | 'untested'
  | 'differences'
  | 'defaults'
  | 'effects'
  | 'causes'
  | 'simulatedMillis'
>;
type Run = Paired<SingleRun>;

/** A pair has a `reason`. Its `verdict` is `passed` if it is reproduced, and its other fields describe the first run. */
export interface RunOutcome {
  readonly outcome: Outcome | PairVerdict['outcome'];
  readonly reason?: string;
}

/** Only `failOnGaps` overrides the scenario's own demand. Every gap of a scenario counts as major. */
export function scenarioThresholds(
  flags: FailFlags,
  { expect, remedy }: { readonly expect?: { readonly complete?: boolean }; readonly remedy?: unknown },
): Thresholds {
  const failOnGaps =
    flags.failOnGaps ?? (expect?.complete === true || remedy !== undefined ? 'all' : undefined);
  const { severity, gaps } = thresholdsOf({ failOn: flags.failOn, failOnGaps }, 'none');
  const isOfFile = expect?.complete === true && flags.failOnGaps === undefined;
  return { severity, gaps: gaps === 'none' ? gaps : 'all', ...(isOfFile && { gapSetting: 'complete' }) };
}

/** Reports whether an outcome means exit code 1. */
export function isFailure({ outcome }: RunOutcome): boolean {
  return ['failed', 'not-reproduced', 'not-remedied'].includes(outcome);
}

/** Returns the last line of a run or a sweep whose gaps did not fail it, and otherwise ''. */
export function passingGapsLine({ outcome }: RunOutcome): string {
  return outcome === 'incomplete' ? `incomplete: ${passingGapsText}\n` : '';
}

export function withOutcome<T extends Run>(run: T, thresholds: Thresholds): T & RunOutcome {
  if (run.remedy === undefined) return withOwnOutcome(run, thresholds);
  const { isFatal: _, ...decided } = withPairOutcome(run, run.remedy, thresholds);
  return { ...run, ...decided };
}

/** Returns a report for JSON and the library, in which a reproduced outage does not read as passed. */
export function published<T extends Run & RunOutcome>(run: T) {
  return run.outcome === 'reproduced' ? { ...run, verdict: run.outcome } : run;
}

function withPairOutcome(first: SingleRun, second: NonNullable<Run['remedy']>, thresholds: Thresholds) {
  const remedy = withOwnOutcome(second, { ...thresholds, gaps: 'none' });
  const { untested: _, ...accepted } = remedy;
  const decided = pairVerdictOf(first, thresholds.gaps === 'none' ? accepted : remedy);
  return { ...decided, verdict: decided.outcome === 'reproduced' ? 'passed' : 'failed', remedy } as const;
}

/** In a run that has passed, each warning or gap that reaches a threshold becomes a violation of `fail-on`. */
function withOwnOutcome<T extends SingleRun>(
  run: T,
  thresholds: Thresholds,
): T & { readonly outcome: Outcome } {
  const { causes = [], untested = [], simulatedMillis: atMillis } = run;
  const { verdict, outcome } = decideOutcome(
    run.verdict === 'failed' ? ['error'] : causes.map(() => 'warning'),
    { hasGap: untested.length > 0 },
    thresholds,
  );
  if (verdict === run.verdict) return { ...run, outcome };
  const messages = [
    ...(reaches('warning', thresholds.severity) ? causes.map(({ cause }) => cause) : []),
    ...(thresholds.gaps === 'none' ? [] : untested),
  ];
  const violations = messages.map((message) => ({
    checker: 'fail-on',
    ...(thresholds.gapSetting !== undefined &&
      untested.includes(message) && { setting: thresholds.gapSetting }),
    atMillis,
    message,
  }));
  return { ...run, verdict, outcome, violations };
}

/**
 * A sweep is incomplete if all its runs have the same gap, or if a difference from a real cluster hid a failure in
 * one. No single run fails for a gap. A pair is reproduced if one seed reproduces it and no seed fails with the
 * remedy, because an outage may need a race.
 */
export class SweepOutcome {
  readonly #thresholds: Thresholds;
  /** The gaps of all runs so far, by their item's index or else by their text. */
  #gaps: ReadonlyMap<number | string, string> | undefined;
  /** Each difference with its lowest seed. */
  readonly #differences = new Map<string, RunDifference & { readonly seed: number }>();
  /** The defaults on which any run depended, by their text. */
  readonly #defaults = new Map<string, RunDefault>();
  #hasFailed = false;
  /** The seed that decides the outcome of a pair. */
  #pair: (PairVerdict & { readonly seed: number }) | undefined;
  #reproduced = 0;
  #changes: readonly string[] = [];

  constructor(thresholds = scenarioThresholds({}, {})) {
    this.#thresholds = thresholds;
  }

  add<T extends Run & { readonly seed: number }>(run: T): T & RunOutcome {
    if (run.remedy !== undefined) {
      const decided = { ...withPairOutcome(run, run.remedy, this.#thresholds), seed: run.seed };
      const rank = ({ isFatal, outcome }: PairVerdict): number =>
        isFatal ? 3 : ['not-reproduced', 'not-remedied', 'reproduced'].indexOf(outcome);
      if (this.#pair === undefined || (rank(decided) - rank(this.#pair) || this.#pair.seed - run.seed) > 0)
        this.#pair = decided;
      if (decided.outcome === 'reproduced') this.#reproduced++;
      this.#changes = run.remedy.changes;
      const { isFatal, ...fields } = decided;
      return { ...run, ...fields, verdict: isFatal ? 'failed' : 'passed' };
    }
    const { untested = [], effects = [] } = run;
    // The reason why an item had no effect can differ between seeds.
    const items = effects.flatMap((one, i) => (isGap(one) ? i : []));
    const gaps = new Map(untested.map((text, i) => [items[i] ?? text, text]));
    this.#gaps = new Map([...(this.#gaps ?? gaps)].filter(([key]) => gaps.has(key)));
    for (const one of run.differences ?? []) {
      const known = this.#differences.get(one.name);
      if (known === undefined || run.seed < known.seed)
        this.#differences.set(one.name, { ...one, seed: run.seed, text: `seed ${run.seed}: ${one.text}` });
    }
    for (const one of run.defaults ?? []) this.#defaults.set(one.text, one);
    const result = withOutcome(run, { ...this.#thresholds, gaps: 'none' });
    this.#hasFailed ||= result.verdict === 'failed';
    return result;
  }

  result(): RunOutcome & {
    readonly untested?: readonly string[];
    readonly differences?: readonly RunDifference[];
    readonly defaults?: readonly RunDefault[];
    readonly reproduced?: number;
    readonly changes?: readonly string[];
  } {
    if (this.#pair !== undefined) {
      const { outcome, reason, seed } = this.#pair;
      return {
        outcome,
        reason: `seed ${seed}: ${reason}`,
        reproduced: this.#reproduced,
        changes: this.#changes,
      };
    }
    const differences = [...this.#differences.keys()].toSorted().map((name) => this.#differences.get(name)!);
    const defaults = [...this.#defaults.keys()].toSorted().map((text) => this.#defaults.get(text)!);
    const untested = [...new Set(this.#gaps?.values())];
    const gaps = { hasGap: untested.length > 0 };
    const { outcome } = decideOutcome(this.#hasFailed ? ['error'] : [], gaps, this.#thresholds);
    return {
      outcome,
      ...(untested.length > 0 && { untested }),
      ...(differences.length > 0 && { differences }),
      ...(defaults.length > 0 && { defaults }),
    };
  }
}
