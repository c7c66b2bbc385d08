import { AssertionError } from '../../base/assert.ts';
import { noContainment } from '../containment.ts';
import { noFaultPoints } from '../fault-points.ts';
import type { Logger } from '../logger.ts';
import type { Platform } from '../platform.ts';
import { BrowserClock } from './browser-clock.ts';
import { browserHttp } from './browser-http.ts';
import { browserRandom } from './browser-random.ts';

/**
 * platform/browser/: a page as a host. It has clocks, randomness and HTTP to the server that it came from, and so whatever needs no more
 * than an ApiClient runs in it unchanged: informers, the scheduling cycle.
 *
 * Boundary: like platform/os it touches the real world, and nothing above imports it but a page's entry. What a page does not have
 * throws AssertionError when it is used.
 */
export function createBrowserPlatform(logger: Logger): Platform {
  return {
    hostname: 'browser',
    clock: new BrowserClock(),
    random: browserRandom,
    network: { http: browserHttp, links: absent('links'), streams: absent('streams') },
    disk: absent('disk'),
    files: absent('files'),
    processes: absent('processes'),
    logger,
    containment: noContainment,
    faults: noFaultPoints,
  };
}

function absent<T extends object>(what: string): T {
  return new Proxy({} as T, {
    get() {
      throw new AssertionError(`a browser has no ${what}`);
    },
  });
}
