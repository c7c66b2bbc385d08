/** Reads the metrics of the `service` and `health` workloads from their reports. */

import { sum } from '../../../src/base/lists.ts';
import type {
  ApplicationReport,
  LatencyReport,
  Outage,
  ServiceReport,
} from '../../cluster/service-report.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { fullMillisOf } from '../availability/outage-tracker.ts';
import { latencyText, outageText, percentText } from '../availability/service-text.ts';
import { bySubject, readingOf, type Breach, type Reading, type Readings } from './metric.ts';

/** Without a subject, these are the sums of the Services. Any other metric is that of the worst Service. */
export const summedMetrics: readonly string[] = ['failed-requests', 'outages'];

const ongoingText = 'the run ended during an outage; increase `duration`';

/** A client with a `role` has only the metrics with its name, because its outages are expected. */
export function applicationReadings({ services = [], workloads = [] }: ApplicationReport): Readings {
  const all = services.map((report) => [report.service, readingsOf(report)] as const);
  const ordinary = all.filter((_, i) => services[i]!.role === undefined);
  const worst = bySubject(ordinary);
  const sums = summedMetrics.flatMap((name) => {
    const values = ordinary
      .flatMap(([, readings]) => readings[name] ?? [])
      .map((one) => readingOf(one).value);
    return values.length === 0 ? [] : [[name, { ...readingOf(worst[name]!), value: sum(values) }] as const];
  });
  const downtimes = workloads.flatMap(({ workload, outages }) =>
    outages.map((one) => [workload, one] as const),
  );
  return {
    ...worst,
    ...Object.fromEntries(sums),
    ...Object.fromEntries(Object.entries(bySubject(all)).filter(([name]) => name.includes(':'))),
    ...(workloads.length > 0 && { 'longest-downtime': longestOf(downtimes) }),
  };
}

function readingsOf(report: ServiceReport): Readings {
  if (report.status !== 'measured') return report.status === 'never-answered' ? { availability: 0 } : {};
  const { availability, failures, lost, outages, outagesOmitted, latency } = report;
  const subject = `Service ${report.service}`;
  const ongoing = outages.filter((one) => one.ongoing === true);
  const cutShort = ongoing.length > 0 ? ongoingText : undefined;
  const worstBy = (key: 'failures' | 'lost'): Outage | undefined =>
    outages.toSorted((a, b) => b[key] - a[key])[0];
  return {
    availability: {
      value: 100 * availability,
      cutShort,
      explain: (limit) =>
        breachOf(
          `${subject} answered ${percentText(availability)} of the requests, less than ${percentText(limit / 100)}`,
          worstBy('failures'),
        ),
    },
    'failed-requests': {
      value: failures,
      cutShort,
      explain: (limit) =>
        breachOf(
          `more than ${limit} requests failed, ${failures} of them to ${subject}`,
          worstBy('failures'),
        ),
    },
    'lost-requests': {
      value: lost,
      cutShort,
      explain: (limit) =>
        breachOf(
          `${subject} lost ${lost} of its requests without a fault, more than ${limit}`,
          worstBy('lost'),
        ),
    },
    outages: outages.length + outagesOmitted,
    'longest-outage': longestOf(outages.map((outage) => [subject, outage])),
    ...(latency && latencyOf(subject, latency, worstBy('failures'))),
  };
}

function longestOf(outages: readonly (readonly [subject: string, outage: Outage])[]): Reading {
  return {
    value: outages.reduce((longest, [, one]) => Math.max(longest, fullMillisOf(one)), 0),
    cutShort: outages.some(([, { ongoing }]) => ongoing === true) ? ongoingText : undefined,
    explain(limit) {
      const [subject, outage] = outages.find(([, one]) => fullMillisOf(one) > limit)!;
      return breachOf(`${subject} was ${outageText(outage)}, longer than ${secondsText(limit, 1)}`, outage);
    },
  };
}

/** A percentile that falls on a failed request has the client's timeout as its value. */
function latencyOf(subject: string, latency: LatencyReport, worst: Outage | undefined): Readings {
  const { meanMillis, percentileMillis, timeoutMillis } = latency;
  const failedMillis = Math.max(
    timeoutMillis,
    ...Object.values(percentileMillis).map((millis) => millis ?? 0),
  );
  const entries = Object.entries(percentileMillis).map(([name, millis]): [string, Reading] => [
    `latency-${name}`,
    {
      value: millis ?? failedMillis,
      ...(millis === null && { isUnbounded: true, cutShort: 'requests failed' }),
      explain: (limit) =>
        millis === null
          ? breachOf(
              `${subject} failed too many requests for a ${name} latency of ${latencyText(limit)}`,
              worst,
            )
          : {
              message: `${subject} had a ${name} latency of ${latencyText(millis)}, more than ${latencyText(limit)}`,
            },
    },
  ]);
  return { latency: meanMillis, ...Object.fromEntries(entries) };
}

function breachOf(problem: string, outage: Outage | undefined): Breach {
  if (outage === undefined) return { message: problem };
  return { message: `${problem}: ${outage.cause}`, atMillis: outage.startMillis, objects: outage.objects };
}
