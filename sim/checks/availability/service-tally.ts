import { secondsText } from '../../engine/core/seconds-text.ts';
import type { ServiceReport } from '../../cluster/service-report.ts';
import { percentText } from './service-text.ts';

/** One Service's results in all runs of a sweep. */
interface ServiceTotals {
  readonly requests: number;
  readonly failures: number;
  readonly longestOutageMillis: number;
  /** The lowest seed that has the longest outage. */
  readonly seed: number;
  /** The number of runs in which the Service never answered or could not be tested. */
  readonly unmeasured: number;
}

/** By the Services' names in reports. */
export type ServiceTally = Record<string, ServiceTotals>;

export function tallyServices(
  tally: ServiceTally,
  seed: number,
  reports: readonly ServiceReport[] = [],
): void {
  for (const report of reports) {
    const known = tally[report.service] ?? {
      requests: 0,
      failures: 0,
      longestOutageMillis: 0,
      seed,
      unmeasured: 0,
    };
    if (report.status !== 'measured') {
      tally[report.service] = { ...known, unmeasured: known.unmeasured + 1 };
      continue;
    }
    const { longestOutageMillis } = report;
    const isWorse = (longestOutageMillis - known.longestOutageMillis || known.seed - seed) > 0;
    tally[report.service] = {
      ...known,
      requests: known.requests + report.requests,
      failures: known.failures + report.failures,
      ...(isWorse && { longestOutageMillis, seed }),
    };
  }
}

export function tallyLines(tally: Readonly<ServiceTally>): readonly string[] {
  return Object.entries(tally).map(
    ([service, { requests, failures, longestOutageMillis, seed, unmeasured }]) => {
      const outage =
        longestOutageMillis === 0
          ? 'no full outage'
          : `longest outage ${secondsText(longestOutageMillis, 1)} (seed ${seed})`;
      const parts = [
        ...(requests > 0 ? [`${percentText((requests - failures) / requests)} available`, outage] : []),
        ...(unmeasured > 0 ? [`not measured in ${unmeasured} of the runs`] : []),
      ];
      return `service ${service}: ${parts.join(', ')}`;
    },
  );
}
