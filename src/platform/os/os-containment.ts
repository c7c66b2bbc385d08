import { noContainment, type Containment, type ContainmentSite } from '../containment.ts';
import type { Logger } from '../logger.ts';

/**
 * A client that repeats a failing request must not fill the log: each site logs this many stacks per window.
 */
const stacksPerWindowMax = 20;
const windowMillis = 60_000;

interface Tally {
  count: number;
  windowStartMillis: number;
  countInWindow: number;
}

/** One process has several platforms (one for each certificate), and its metric covers all of them. */
const tallies = new Map<ContainmentSite, Tally>();
/** The logger of the newest platform, which has the log format that the process was configured with. */
let processLogger: Logger | undefined;

/** Returns undefined until the process has created a platform. */
export function currentProcessLogger(): Logger | undefined {
  return processLogger;
}

/**
 * Logs each exception with its stack and counts it. With `DRYDOCK_FAIL_ON_EXCEPTION=1` in the environment,
 * as in the test suite, exceptions propagate instead.
 */
export function createOsContainment(logger: Logger): Containment {
  processLogger = logger;
  if (process.env['DRYDOCK_FAIL_ON_EXCEPTION'] === '1') return noContainment;
  return {
    contain(site, error, fields) {
      const { countInWindow } = count(site);
      if (countInWindow <= stacksPerWindowMax) {
        const stack = error instanceof Error ? (error.stack ?? error.message) : String(error);
        logger.error('contained an unexpected exception', { site, ...fields, stack });
      } else if (countInWindow === stacksPerWindowMax + 1) {
        logger.error('too many unexpected exceptions, only counting them for up to a minute', { site });
      }
    },
    countOf: (site) => tallies.get(site)?.count ?? 0,
  };
}

/**
 * Keeps the process running after an unhandled rejection, which has ended one asynchronous operation and
 * nothing else. It affects the calling thread only, so a store member's thread still stops. An exception
 * thrown by a callback still ends the process, because it may have interrupted Node's own code.
 */
export function containUnhandledRejections(): void {
  process.on('unhandledRejection', (error) => {
    if (processLogger === undefined) throw error;
    createOsContainment(processLogger).contain('background-task', error, { task: 'unhandled-rejection' });
  });
}

function count(site: ContainmentSite): Tally {
  const nowMillis = performance.now();
  const tally = tallies.getOrInsertComputed(site, () => ({
    count: 0,
    windowStartMillis: nowMillis,
    countInWindow: 0,
  }));
  if (nowMillis - tally.windowStartMillis >= windowMillis) {
    tally.windowStartMillis = nowMillis;
    tally.countInWindow = 0;
  }
  tally.count++;
  tally.countInWindow++;
  return tally;
}
