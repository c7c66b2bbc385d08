import { ApiError } from '../../api/status.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { Platform } from '../../platform/platform.ts';

/** Others wrote, or a cache is not filled yet. */
const usual: ReadonlySet<string> = new Set(['Conflict', 'NotFound', 'TooManyRequests', 'Timeout']);

/**
 * Logs why a piece of the server's own work has to wait. Its writes are admitted like anybody's, so a policy or a webhook that is down may
 * refuse them for any reason.
 * Any other exception is contained. The caller retries in every case.
 */
export function logPassing({ logger, containment }: Platform, what: string, error: unknown): void {
  if (!(error instanceof ApiError || error instanceof EtcdError))
    return containment.contain('reconcile', error, { task: what });
  const isUsual = error instanceof EtcdError || usual.has(error.reason);
  logger[isUsual ? 'debug' : 'warn'](what, { error: error.message });
}
