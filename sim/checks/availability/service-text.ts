import { sum } from '../../../src/base/lists.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { fullMillisOf } from './outage-tracker.ts';
import type {
  ApplicationReport,
  LatencyReport,
  LoadSeries,
  Outage,
  ServiceReport,
} from '../../cluster/service-report.ts';

const outagesShownMax = 5;

/** Formats the `services` of a run's report, indented like its other lines. */
export function serviceLines(reports: readonly ServiceReport[] = []): readonly string[] {
  return reports.flatMap((report) => {
    const head = `  service    ${report.service}`;
    if (report.status !== 'measured')
      return [`${head}: ${report.status.replace('-', ' ')}: ${report.reason}`];
    const { availability, requests, failures, longestOutageMillis, outages, outagesOmitted } = report;
    const longest =
      longestOutageMillis === 0 ? 'no full outage' : `longest outage ${secondsText(longestOutageMillis, 1)}`;
    const shown = outages
      .toSorted((a, b) => fullMillisOf(b) - fullMillisOf(a))
      .slice(0, outagesShownMax)
      .toSorted((a, b) => a.startMillis - b.startMillis);
    const more = outages.length - shown.length + outagesOmitted;
    return [
      `${head}: ${percentText(availability)} available (${failures} of ${requests} requests failed), ${longest}`,
      ...(report.latency === undefined ? [] : [`             ${latencyLine(report.latency, requests)}`]),
      ...shown
        .flatMap((outage) => [
          `${outageText(outage)}: ${outage.cause}`,
          ...(report.load === undefined ? [] : loadLines(report.load, outage)),
          ...(outage.remedy === undefined ? [] : [`  remedy: ${outage.remedy}`]),
        ])
        .concat(more > 0 ? [`and ${more} more`] : [])
        .map((line) => `             ${line}`),
    ];
  });
}

/** Describes how retries added to the load during an outage, and whether responses came too late. */
function loadLines(load: LoadSeries, { startMillis, endMillis }: Outage): readonly string[] {
  const { intervalMillis, timeoutMillis } = load;
  const during = (values: readonly number[]): readonly number[] =>
    values.slice(Math.floor(startMillis / intervalMillis), Math.ceil(endMillis / intervalMillis));
  const perSecond = (counts: readonly number[]): number =>
    Math.round((1000 * sum(counts)) / (counts.length * intervalMillis));
  const [requests, attempts] = [perSecond(during(load.requests)), perSecond(during(load.attempts))];
  const waitMillis = Math.max(0, ...during(load.waitMillis));
  const hasRetries = attempts > requests;
  if (!hasRetries && waitMillis <= timeoutMillis) return [];
  const wait = `; a response took up to ${latencyText(waitMillis)}, and the timeout is ${latencyText(timeoutMillis)}`;
  const sent = `${hasRetries ? `${attempts} attempts for ` : ''}${requests} requests per second`;
  return [`  load: ${sent}${waitMillis > 0 ? wait : ''}`];
}

function latencyLine({ attempts, percentileMillis }: LatencyReport, requests: number): string {
  const parts = ['p50', 'p99'].map((name) => `${name} ${latencyText(percentileMillis[name] ?? Infinity)}`);
  return `latency ${parts.join(', ')}${attempts > 1.1 * requests ? `; ${attempts} attempts with retries` : ''}`;
}

export function latencyText(millis: number): string {
  if (millis === Infinity) return 'failed';
  return millis < 1000 ? `${Number(millis.toPrecision(3))} ms` : secondsText(millis, 2);
}

/** Formats the `workloads` and `causes` of a run's report. */
export function healthLines({ workloads = [], causes = [] }: ApplicationReport): readonly string[] {
  return [
    ...workloads.flatMap(({ workload, downMillis, longestOutageMillis, outages }) => {
      const longest = outages.find((one) => fullMillisOf(one) === longestOutageMillis);
      return longest === undefined
        ? []
        : `  workload   ${workload}: no working pod for ${secondsText(downMillis, 1)}: ${longest.cause}`;
    }),
    ...causes.flatMap(({ severity, cause, remedy }) => [
      `  ${severity.padEnd(11)}${cause}`,
      ...(remedy === undefined ? [] : [`               remedy: ${remedy}`]),
    ]),
  ];
}

/** Describes an outage's extent and time, such as "down for 7.2 s at 5.0 s". */
export function outageText({ extent, startMillis, endMillis, failures, ongoing, node }: Outage): string {
  const [length, start] = [secondsText(endMillis - startMillis, 1), secondsText(startMillis, 1)];
  if (extent === 'full')
    return `down for ${length} from ${start}${node === undefined ? '' : ` for the callers on ${node}`}${ongoing === true ? ' until the run ended' : ''}`;
  return failures === 1
    ? `1 request failed at ${start}`
    : `${failures} requests failed in ${length} from ${start}`;
}

/** Rounds down, so that a Service with failures is never shown as 100% available. */
export function percentText(share: number): string {
  return `${Math.floor(share * 10_000 + 1e-6) / 100}%`;
}
