import { BrowserClock } from '../browser/browser-clock.ts';
import type { Timer } from '../clock.ts';
import { currentProcessLogger } from './os-containment.ts';
import { stallCheckMillis, StallMonitor } from './stall-monitor.ts';

/** One process has several platforms, whose clocks all report to this monitor. */
let stalls: StallMonitor | undefined;

/** Adds CPU time to BrowserClock, and runs zero-delay timers with `setImmediate`, which avoids a 1 ms wait. */
export class OsClock extends BrowserClock {
  cpuMillis(): number {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  }

  reportLongStep(name: string, millis: number): void {
    stalls?.recordStep(name, millis);
  }

  override setTimer(delayMillis: number, fire: () => void): Timer {
    if (delayMillis !== 0) return super.setTimer(delayMillis, fire);
    const immediate = setImmediate(fire);
    return { cancel: () => clearImmediate(immediate) };
  }
}

/** Logs whenever the calling thread is blocked for over a second. It does not keep the process alive. */
export function logStalls(): void {
  const monitor = (stalls = new StallMonitor(new OsClock()));
  setInterval(() => {
    const logger = currentProcessLogger();
    if (logger !== undefined) monitor.check(logger);
  }, stallCheckMillis).unref();
}
