/** Decides the result of a test from its findings and `--fail-on`. */

/** Each level also fails for the levels before it. */
export const failLevels = ['error', 'warning', 'incomplete'] as const;
export type FailLevel = (typeof failLevels)[number];
export type Severity = Exclude<FailLevel, 'incomplete'>;

export function reaches(level: FailLevel, failOn: FailLevel): boolean {
  return failLevels.indexOf(level) <= failLevels.indexOf(failOn);
}

/** `levels` has the severity of each finding, and `incomplete` if a part of the test did not happen. */
export function outcomeOf(
  levels: readonly FailLevel[],
  failOn: FailLevel,
): 'passed' | 'failed' | 'incomplete' {
  if (levels.some((level) => reaches(level, failOn))) return 'failed';
  return levels.includes('incomplete') ? 'incomplete' : 'passed';
}

/** Without `--fail-on`, errors and gaps fail a test, but warnings do not. `verdict` is `failed` for exit code 1. */
export function verdictOf(
  levels: readonly FailLevel[],
  failOn: FailLevel | undefined,
): { readonly verdict: 'passed' | 'failed'; readonly outcome: ReturnType<typeof outcomeOf> } {
  const outcome = outcomeOf(levels, failOn ?? 'error');
  const hasFailed = outcome === 'failed' || (outcome === 'incomplete' && failOn === undefined);
  return { verdict: hasFailed ? 'failed' : 'passed', outcome };
}
