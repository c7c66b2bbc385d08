/** Applies `--fail-on`, `--fail-on-gaps` and `expect.complete` to the runs of a scenario. */

import { hasEssential, type Gap } from '../manifests/gap.ts';
import { pairVerdictOf, type Paired, type PairVerdict } from '../scenario/remedy/pair.ts';
import type { RunDefault, RunDifference, SimulationReport } from '../scenario/report.ts';
import {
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
  | 'gaps'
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
  /** Present if only gaps fail the test, and none is essential. It is the value of `expect.accept` that accepts them too. */
  readonly accept?: readonly string[];
}

export interface ScenarioThresholds extends Thresholds {
  /** The scenario's `expect.accept`. */
  readonly accepted: readonly string[];
  /** Set if the run is only a part of a test, such as one seed of a sweep. No gap fails it, not even an essential one. */
  readonly isPartial?: true;
}

/** Every gap of a scenario counts as major. */
export function scenarioThresholds(
  flags: FailFlags,
  { expect }: { readonly expect?: { readonly complete?: boolean; readonly accept?: readonly string[] } },
): ScenarioThresholds {
  const { severity, gaps } = thresholdsOf(flags, expect?.complete === false ? 'none' : 'all');
  return { severity, gaps: gaps === 'none' ? gaps : 'all', accepted: expect?.accept ?? [] };
}

export function forPartialRun(thresholds: ScenarioThresholds): ScenarioThresholds {
  return { ...thresholds, gaps: 'none', isPartial: true };
}

/** Returns the lines that end the report of a test which fails only for its gaps. */
export function acceptLines({ accept }: Pick<RunOutcome, 'accept'>): readonly string[] {
  if (accept === undefined) return [];
  return [
    'Not everything was tested. Close the gaps, or accept them with this line in `expect`:',
    `  accept: [${accept.map((entry) => JSON.stringify(entry)).join(', ')}]`,
  ];
}

function acceptField(gaps: readonly Gap[], thresholds: ScenarioThresholds): Pick<RunOutcome, 'accept'> {
  if (thresholds.gaps === 'none' || hasEssential(gaps)) return {};
  return { accept: [...new Set([...thresholds.accepted, ...gaps.map(({ id }) => id)])] };
}

export function withOutcome<T extends Run>(run: T, thresholds: ScenarioThresholds): T & RunOutcome {
  if (run.remedy === undefined) return withOwnOutcome(run, thresholds);
  const { isFatal: _, ...decided } = withPairOutcome(run, run.remedy, thresholds);
  return { ...run, ...decided };
}

/** Returns a report for JSON and the library, in which a reproduced outage does not read as passed. */
export function published<T extends Run & RunOutcome>(run: T) {
  return run.outcome === 'reproduced' ? { ...run, verdict: run.outcome } : run;
}

function withPairOutcome(
  first: SingleRun,
  second: NonNullable<Run['remedy']>,
  thresholds: ScenarioThresholds,
) {
  const remedy = withOwnOutcome(second, forPartialRun(thresholds));
  const { untested: _, ...accepted } = remedy;
  const decided = pairVerdictOf(first, failingGaps(second, thresholds).length === 0 ? accepted : remedy);
  return {
    ...decided,
    verdict: decided.outcome === 'reproduced' ? 'passed' : 'failed',
    ...(decided.outcome === 'incomplete' && acceptField(second.gaps ?? [], thresholds)),
    remedy,
  } as const;
}

/** Returns the texts of the gaps that fail a run. */
function failingGaps(
  { untested = [], gaps = [] }: SingleRun,
  thresholds: ScenarioThresholds,
): readonly string[] {
  if (thresholds.gaps !== 'none') return untested;
  return gaps.filter(({ isEssential }) => isEssential && !thresholds.isPartial).map(({ text }) => text);
}

/**
 * In a run that has passed, each warning or gap that reaches a threshold becomes a violation of `fail-on`, so
 * that a run fails exactly if it has violations.
 */
function withOwnOutcome<T extends SingleRun>(
  run: T,
  thresholds: ScenarioThresholds,
): T & RunOutcome & { readonly outcome: Outcome } {
  const { causes = [], untested = [], simulatedMillis: atMillis } = run;
  const failing = failingGaps(run, thresholds);
  const { verdict, outcome } = decideOutcome(
    run.verdict === 'failed' ? ['error'] : causes.map(() => 'warning'),
    { hasGap: untested.length > 0, hasEssentialGap: !thresholds.isPartial && hasEssential(run.gaps ?? []) },
    thresholds,
  );
  if (verdict === run.verdict) return { ...run, outcome };
  const messages = [
    ...(reaches('warning', thresholds.severity) ? causes.map(({ cause }) => cause) : []),
    ...failing,
  ];
  const violations = messages.map((message) => ({ checker: 'fail-on', atMillis, message }));
  return {
    ...run,
    verdict,
    outcome,
    violations,
    ...(outcome === 'incomplete' && acceptField(run.gaps ?? [], thresholds)),
  };
}

/**
 * A sweep is incomplete if a part of the scenario had no effect in any run, or if one run has another gap. No single
 * run fails for a gap. A pair is reproduced if one seed reproduces it and no seed fails with the remedy, because an
 * outage may need a race.
 */
export class SweepOutcome {
  readonly #thresholds: ScenarioThresholds;
  /** Each gap by its ID, from the lowest seed, with the number of runs that had it. */
  readonly #gaps = new Map<string, Gap & { readonly seed: number; readonly runs: number }>();
  #runs = 0;
  /** Each difference with its lowest seed. */
  readonly #differences = new Map<string, RunDifference & { readonly seed: number }>();
  /** The defaults on which any run depended, by their text. */
  readonly #defaults = new Map<string, RunDefault>();
  #hasFailed = false;
  /** The seed that decides the outcome of a pair. */
  #pair: (PairVerdict & RunOutcome & { readonly seed: number }) | undefined;
  #reproduced = 0;
  #changes: readonly string[] = [];

  constructor(thresholds = scenarioThresholds({}, {})) {
    this.#thresholds = thresholds;
  }

  add<T extends Run & { readonly seed: number }>(run: T): T & RunOutcome {
    if (run.remedy !== undefined) {
      const decided = { ...withPairOutcome(run, run.remedy, this.#thresholds), seed: run.seed };
      const rank = ({ isFatal, outcome }: PairVerdict): number =>
        isFatal ? 3 : ['not-reproduced', 'incomplete', 'reproduced'].indexOf(outcome);
      if (this.#pair === undefined || (rank(decided) - rank(this.#pair) || this.#pair.seed - run.seed) > 0)
        this.#pair = decided;
      if (decided.outcome === 'reproduced') this.#reproduced++;
      this.#changes = run.remedy.changes;
      const { isFatal, ...fields } = decided;
      return { ...run, ...fields, verdict: isFatal ? 'failed' : 'passed' };
    }
    this.#runs++;
    for (const [id, gap] of new Map(run.gaps?.map((one) => [one.id, one]))) {
      const known = this.#gaps.get(id);
      // A gap is essential for the sweep only if it is so in every run.
      const rank = ({ isEssential }: Gap): number => Number(isEssential === true);
      const isKept = known !== undefined && (rank(known) - rank(gap) || known.seed - run.seed) < 0;
      this.#gaps.set(id, { ...(isKept ? known : { ...gap, seed: run.seed }), runs: (known?.runs ?? 0) + 1 });
    }
    for (const one of run.differences ?? []) {
      const known = this.#differences.get(one.name);
      // An entry of `accept` is unused only if it is so in every run.
      const isUsed = ({ isUnused }: RunDifference): number => Number(isUnused !== true);
      if (known !== undefined && (isUsed(one) - isUsed(known) || known.seed - run.seed) <= 0) continue;
      const text = one.isUnused === true ? one.text : `seed ${run.seed}: ${one.text}`;
      this.#differences.set(one.name, { ...one, seed: run.seed, text });
    }
    for (const one of run.defaults ?? []) this.#defaults.set(one.text, one);
    const result = withOutcome(run, forPartialRun(this.#thresholds));
    this.#hasFailed ||= result.verdict === 'failed';
    return result;
  }

  result(): RunOutcome & {
    /** `failed` if the exit code is 1. */
    readonly verdict: 'passed' | 'failed' | 'reproduced';
    readonly untested?: readonly string[];
    readonly differences?: readonly RunDifference[];
    readonly defaults?: readonly RunDefault[];
    readonly reproduced?: number;
    readonly changes?: readonly string[];
  } {
    if (this.#pair !== undefined) {
      const { outcome, reason, seed, accept } = this.#pair;
      return {
        verdict: outcome === 'reproduced' ? outcome : 'failed',
        outcome,
        ...(accept && { accept }),
        reason: `seed ${seed}: ${reason}`,
        reproduced: this.#reproduced,
        changes: this.#changes,
      };
    }
    const differences = [...this.#differences.keys()].toSorted().map((name) => this.#differences.get(name)!);
    const defaults = [...this.#defaults.keys()].toSorted().map((text) => this.#defaults.get(text)!);
    const gaps = [...this.#gaps.keys()]
      .toSorted()
      .map((id) => this.#gaps.get(id)!)
      .filter(({ isIdle, runs }) => isIdle !== true || runs === this.#runs);
    const untested = gaps.map(({ text, seed, runs }) =>
      runs === this.#runs ? text : `seed ${seed}: ${text}`,
    );
    const decided = decideOutcome(
      this.#hasFailed ? ['error'] : [],
      { hasGap: gaps.length > 0, hasEssentialGap: !this.#thresholds.isPartial && hasEssential(gaps) },
      this.#thresholds,
    );
    return {
      ...decided,
      ...(decided.outcome === 'incomplete' && acceptField(gaps, this.#thresholds)),
      ...(untested.length > 0 && { untested }),
      ...(differences.length > 0 && { differences }),
      ...(defaults.length > 0 && { defaults }),
    };
  }
}
