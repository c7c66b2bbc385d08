import { humanDuration } from '../../api/formats/duration.ts';
import { clockRemedy } from '../../platform/errors.ts';
import { backdateMillis } from '../../platform/credentials.ts';
import type { Finding } from './finding.ts';
import type { ClockOffset, HostReport } from './host-reports.ts';

/** Smaller differences are not reported. From `backdateMillis` on, hosts reject each other's new certificates. */
const toleratedMillis = 2000;

/** Compares the clock of each host, and that of the host that runs the command, with the cluster's median. */
export function findClockProblems(reports: readonly HostReport[]): readonly Finding[] {
  // A server and its agent have one name and one clock.
  const clocks = new Map(reports.flatMap(({ host, clock }) => (clock === undefined ? [] : [[host, clock]])));
  const sorted = [...clocks].toSorted(([, a], [, b]) => middleOf(a) - middleOf(b));
  // This host's clock decides between two medians.
  const [median] = sorted
    .slice((sorted.length - 1) >> 1, (sorted.length >> 1) + 1)
    .toSorted(([, a], [, b]) => Math.abs(middleOf(a)) - Math.abs(middleOf(b)));
  if (median === undefined) return [];
  const [referenceHost, reference] = median;
  const compare = (clock: ClockOffset, host?: string): readonly Finding[] => {
    const millis = certainDifference(clock, reference);
    if (millis <= toleratedMillis) return [];
    const estimate = middleOf(clock) - middleOf(reference);
    const difference = `${humanDuration(Math.abs(estimate))} ${estimate > 0 ? 'ahead of' : 'behind'}`;
    return [
      {
        what: 'clock',
        ...(host !== undefined && { host }),
        verdict: millis >= backdateMillis ? 'failed' : 'lacking',
        found: `the clock of ${host ?? 'this machine'} is about ${difference} that of ${referenceHost}`,
        remedy: clockRemedy,
      },
    ];
  };
  const own = { minMillis: 0, maxMillis: 0 };
  const isOwnShared = sorted.some(([, clock]) => certainDifference(clock, own) <= toleratedMillis);
  return [...sorted.flatMap(([host, clock]) => compare(clock, host)), ...(isOwnShared ? [] : compare(own))];
}

function middleOf({ minMillis, maxMillis }: ClockOffset): number {
  return (minMillis + maxMillis) / 2;
}

/** Returns the part of the difference that the duration of the requests cannot explain. */
function certainDifference(a: ClockOffset, b: ClockOffset): number {
  return Math.max(0, a.minMillis - b.maxMillis, b.minMillis - a.maxMillis);
}
