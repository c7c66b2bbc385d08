/**
 * The result of a check. `lacking` means that drydock runs with a fallback or without the feature, and
 * `failed` that it cannot run on this host.
 */
export type CheckStatus = 'good' | 'lacking' | 'failed';

export interface Finding {
  readonly what: string;
  readonly verdict: CheckStatus;
  readonly found: string;
  /** How to fix the problem. Absent if the check passed. */
  readonly remedy?: string;
}
