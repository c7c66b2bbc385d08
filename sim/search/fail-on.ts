/** Decides the outcome and the exit code of a scenario, an application test or a controller test. */

export type Severity = 'error' | 'warning';
export type Outcome = 'passed' | 'failed' | 'incomplete';

/** The values of `--fail-on`. `incomplete` stands for `warning` with `--fail-on-gaps all`. */
export const failLevels = ['error', 'warning', 'incomplete'] as const;
export type FailLevel = (typeof failLevels)[number];

/** The values of `--fail-on-gaps`. A gap is major if a whole workload or controller was not tested. */
export const gapLevels = ['none', 'major', 'all'] as const;
export type GapLevel = (typeof gapLevels)[number];

export interface FailFlags {
  readonly failOn?: FailLevel | undefined;
  readonly failOnGaps?: GapLevel | undefined;
}

/** What fails a test. Neither setting affects the other. */
export interface Thresholds {
  /** The key of the scenario that set `gaps`, if no flag did. */
  readonly gapSetting?: string;
  readonly severity: Severity;
  readonly gaps: GapLevel;
}

/** `defaultGaps` applies without any flag. `--fail-on` alone also sets the gaps, as it does in released versions. */
export function thresholdsOf({ failOn, failOnGaps }: FailFlags, defaultGaps: GapLevel): Thresholds {
  const implied = failOn === 'incomplete' ? 'all' : 'none';
  return {
    severity: reaches('warning', failOn ?? 'error') ? 'warning' : 'error',
    gaps: failOnGaps ?? (failOn === undefined ? defaultGaps : implied),
  };
}

export function reaches(severity: Severity, failOn: FailLevel): boolean {
  return severity === 'error' || failOn !== 'error';
}

/** What a test has left out. */
export interface Gaps {
  readonly hasGap: boolean;
  readonly hasMajorGap?: boolean;
}

export function failsForGaps({ hasGap, hasMajorGap = false }: Gaps, level: GapLevel): boolean {
  return { none: false, major: hasMajorGap, all: hasGap }[level];
}

/** `verdict` is `failed` for exit code 1. A test that fails only at the level `major` remains `incomplete`. */
export function decideOutcome(
  severities: readonly Severity[],
  gaps: Gaps,
  thresholds: Thresholds,
): { readonly verdict: 'passed' | 'failed'; readonly outcome: Outcome } {
  if (severities.some((one) => reaches(one, thresholds.severity)))
    return { verdict: 'failed', outcome: 'failed' };
  if (failsForGaps(gaps, thresholds.gaps))
    return { verdict: 'failed', outcome: thresholds.gaps === 'all' ? 'failed' : 'incomplete' };
  return { verdict: 'passed', outcome: gaps.hasGap ? 'incomplete' : 'passed' };
}

/** Ends the last line of a report whose gaps did not affect the exit code. */
export const passingGapsText =
  'not everything was tested, but the exit code is 0; to fail for gaps, use --fail-on-gaps all';
