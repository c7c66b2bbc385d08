import type { ReportedError } from '../../api/meta/host-errors.ts';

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
  /** For a lasting error, how long its component has been failing. */
  readonly ageSeconds?: number;
}

/**
 * A lasting error is a warning, because its component keeps retrying and the rest of the cluster works. A failing
 * backup is a failure, because nothing else shows it until the data is lost.
 */
export function findingOf(
  host: string,
  { component, object, cause, remedy }: Omit<ReportedError, 'ageSeconds'>,
): Finding {
  const found = `${object}: ${cause}`;
  return {
    what: printable(component),
    host,
    verdict: ['snapshots', 'full store'].includes(component) ? 'failed' : 'lacking',
    found: printable(found),
    remedy: printable(remedy),
  };
}

/** Messages come from the nodes, and must not control the terminal. */
export function printable(text: string): string {
  return text.replace(/\p{Cc}+/gu, ' ');
}
