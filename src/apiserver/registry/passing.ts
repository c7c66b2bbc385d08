import { ApiError } from '../../api/status.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { Logger } from '../../platform/logger.ts';

/** Others wrote, or a cache is not filled yet. */
const usual: ReadonlySet<string> = new Set(['Conflict', 'NotFound', 'TooManyRequests', 'Timeout']);

/**
 * Logs why a piece of the server's own work has to wait. Its writes are admitted like anybody's, so a policy or a webhook that is down may
 * refuse them for any reason.
 *
 * @throws `error` unless it is such a refusal or a failure of the store
 */
export function logPassing(logger: Logger, what: string, error: unknown): void {
  if (!(error instanceof ApiError || error instanceof EtcdError)) throw error;
  const isUsual = error instanceof EtcdError || usual.has(error.reason);
  logger[isUsual ? 'debug' : 'warn'](what, { error: error.message });
}
