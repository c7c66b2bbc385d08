import { noContainment, type Containment, type ContainmentSite } from '../containment.ts';
import type { Logger } from '../logger.ts';

/** One process has several platforms (one for each certificate), and its metric covers all of them. */
const counts = new Map<ContainmentSite, number>();

/**
 * Logs each exception with its stack and counts it. With `DRYDOCK_FAIL_ON_EXCEPTION=1` in the environment,
 * as in the test suite, exceptions propagate instead.
 */
export function createOsContainment(logger: Logger): Containment {
  if (process.env['DRYDOCK_FAIL_ON_EXCEPTION'] === '1') return noContainment;
  return {
    contain(site, error, fields) {
      counts.set(site, (counts.get(site) ?? 0) + 1);
      const stack = error instanceof Error ? (error.stack ?? error.message) : String(error);
      logger.error('contained an unexpected exception', { site, ...fields, stack });
    },
    countOf: (site) => counts.get(site) ?? 0,
  };
}
