/** Decides the outcome and the exit code of a scenario, an application test or a controller test. */

import { hasEssential, type Gap } from '../manifests/gap.ts';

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

/** What fails a test. */
export interface Thresholds {
  readonly severity: Severity;
  readonly gaps: GapLevel;
}

/** `defaultGaps` applies without `--fail-on-gaps`. `--fail-on` can only make it stricter. */
export function thresholdsOf({ failOn, failOnGaps }: FailFlags, defaultGaps: GapLevel = 'all'): Thresholds {
  return {
    severity: reaches('warning', failOn ?? 'error') ? 'warning' : 'error',
    gaps: failOnGaps ?? (failOn === 'incomplete' ? 'all' : defaultGaps),
  };
}

export function reaches(severity: Severity, failOn: FailLevel): boolean {
  return severity === 'error' || failOn !== 'error';
}

/** What a test has left out. */
export interface Gaps {
  readonly hasGap: boolean;
  readonly hasMajorGap?: boolean;
  /** Set if the test has measured nothing, which fails it at every level. */
  readonly hasEssentialGap?: boolean;
}

export function classifyGaps(gaps: readonly Gap[]): Gaps {
  return {
    hasGap: gaps.length > 0,
    hasMajorGap: gaps.some(({ isMinor }) => isMinor !== true),
    hasEssentialGap: hasEssential(gaps),
  };
}

export function failsForGaps(
  { hasGap, hasMajorGap = false, hasEssentialGap = false }: Gaps,
  level: GapLevel,
): boolean {
  return hasEssentialGap || { none: false, major: hasMajorGap, all: hasGap }[level];
}

/** `verdict` is `failed` for exit code 1. A test that fails only for its gaps has the outcome `incomplete`. */
export function decideOutcome(
  severities: readonly Severity[],
  gaps: Gaps,
  thresholds: Thresholds,
): { readonly verdict: 'passed' | 'failed'; readonly outcome: Outcome } {
  if (severities.some((one) => reaches(one, thresholds.severity)))
    return { verdict: 'failed', outcome: 'failed' };
  return {
    verdict: failsForGaps(gaps, thresholds.gaps) ? 'failed' : 'passed',
    outcome: gaps.hasGap ? 'incomplete' : 'passed',
  };
}
