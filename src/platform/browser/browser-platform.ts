import { AssertionError } from '../../base/assert.ts';
import { noContainment } from '../containment.ts';
import { noFaultPoints } from '../fault-points.ts';
import type { Logger } from '../logger.ts';
import type { Platform } from '../platform.ts';
import { BrowserClock } from './browser-clock.ts';
import { browserHttp } from './browser-http.ts';
import { browserRandom } from './browser-random.ts';

/**
 * Creates the Platform of a web page. It provides clocks, randomness and HTTP to the page's origin, so code
 * that needs only an ApiClient, such as informers and the scheduling cycle, runs in it unchanged.
 *
 * Like platform/os, this directory performs real I/O, and only a page's entry point imports it. Using a
 * facility that browsers lack throws an AssertionError.
 */
export function createBrowserPlatform(logger: Logger): Platform {
  return {
    hostname: 'browser',
    clock: new BrowserClock(),
    random: browserRandom,
    network: { http: browserHttp, links: unavailable('links'), streams: unavailable('streams') },
    disk: unavailable('disk'),
    files: unavailable('files'),
    processes: unavailable('processes'),
    logger,
    containment: noContainment,
    faults: noFaultPoints,
  };
}

function unavailable<T extends object>(what: string): T {
  return new Proxy({} as T, {
    get() {
      throw new AssertionError(`a browser has no ${what}`);
    },
  });
}
