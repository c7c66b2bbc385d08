import type { ReplayReport } from '../replay/replay.ts';
import type { LineChart } from './line-chart.ts';

const pointsPerLineMax = 300;
const millisPerHour = 3.6e6;
/** Shorter waits are plotted here, because a logarithmic axis has no zero. */
const waitSecondsMin = 0.1;

const sampledMetrics = [
  ['CPU allocated, %', 'cpuPercent'],
  ['GPUs allocated, %', 'gpuPercent'],
  ['GPUs free but fragmented, %', 'fragmentedPercent'],
  ['Pending pods', 'pendingPods'],
] as const;

/** Returns the charts of a report, with one line per policy and seed. Metrics that stay zero are omitted. */
export function chartsOf(reports: readonly ReplayReport[]): readonly LineChart[] {
  const overTime = sampledMetrics
    .filter(([, key]) => reports.some(({ samples }) => samples.some((sample) => sample[key] !== 0)))
    .map(([title, key]): LineChart => ({
      title,
      xLabel: 'hours',
      lines: reports.map(({ policy, samples }) => ({
        group: policy,
        points: samples.map((sample) => [sample.atMillis / millisPerHour, sample[key]]),
      })),
    }));
  const waits: LineChart = {
    title: 'Jobs started within a given wait, %',
    xLabel: 'seconds',
    isLogX: true,
    lines: reports.map((report) => ({ group: report.policy, points: waitDistribution(report) })),
  };
  return [...overTime, waits];
}

/** Returns the cumulative distribution of waits, as seconds and a percentage of all jobs. */
function waitDistribution({ jobs }: ReplayReport): (readonly [number, number])[] {
  const waits = jobs
    .flatMap(({ startMillis, submitMillis }) =>
      startMillis === null ? [] : (startMillis - submitMillis) / 1000,
    )
    .toSorted((a, b) => a - b);
  const step = Math.max(1, Math.floor(waits.length / pointsPerLineMax));
  return waits
    .map((seconds, i) => [Math.max(waitSecondsMin, seconds), (100 * (i + 1)) / jobs.length] as const)
    .filter((_, i) => i % step === 0 || i === waits.length - 1);
}
