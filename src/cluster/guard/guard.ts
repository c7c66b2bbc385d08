/**
 * The guard keeps a command from harming a live cluster. A restore, a recovery, an uninstallation, an installation and
 * a first start each query the known servers and addresses first. This directory has the decisions, and src/host/guard
 * has the queries that need a real host.
 *
 * Invariants:
 * - G1: A step changes nothing before the guard has admitted it.
 * - G2: Only `--force` overrides the guard, and not for a host of too old a release. The result never depends on a terminal.
 */

import { UserError } from '../../base/user-error.ts';
import type { Logger } from '../../platform/logger.ts';

/** The harm that a step would do. */
export interface Risk {
  readonly cause: string;
  /** What to do instead, as a sentence without its final period. */
  readonly remedy: string;
}

export interface GuardedStep {
  /** Completes "cannot …", such as `restore on h1`. */
  readonly action: string;
  readonly isForced: boolean;
  readonly logger: Logger;
}

export const forceHelp =
  'continue even if that would break a quorum, discard newer writes or create a second cluster';

/** Returns if the step may proceed. @throws UserError */
export function guardStep({ action, isForced, logger }: GuardedStep, risk: Risk | undefined): void {
  if (risk === undefined) return;
  if (!isForced) throw new UserError(refusalOf(action, risk));
  logger.warn('continuing because of --force', { action, problem: risk.cause });
}

function refusalOf(action: string, { cause, remedy }: Risk): string {
  return `cannot ${action}: ${cause}. Nothing was changed. ${remedy}, or add --force to accept this risk`;
}
