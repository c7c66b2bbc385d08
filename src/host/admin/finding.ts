/**
 * The result of a check. `lacking` means that drydock runs with a fallback or without the feature, and
 * `failed` that it cannot run on this host. For a cluster, `lacking` is a warning.
 */
export type CheckStatus = 'good' | 'lacking' | 'failed';

export interface Finding {
  readonly what: string;
  /** The name of the server or node, if the finding concerns one host of a cluster. */
  readonly host?: string;
  readonly verdict: CheckStatus;
  readonly found: string;
  /** How to fix the problem. Absent if the check passed. */
  readonly remedy?: string;
}
