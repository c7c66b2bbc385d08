import { mergeHistograms } from '../../runs/distributions.ts';
import type { RunResult } from '../../runs/task.ts';
import type { Figure } from '../figure.ts';
import { extentOf, linearAxis, logAxis } from '../svg/axis.ts';
import { renderLineChart } from '../svg/line-chart.ts';
import { distributionsByPolicy, jobTimes } from './job-times.ts';

/** The logarithmic axis starts no lower. Shorter times, including zero, are drawn at its start. */
const secondsMin = 0.1;

/** Returns the cumulative distributions of completion time and wait, over the jobs of all seeds. */
export function cdfFigures(runs: readonly RunResult[]): readonly Figure[] {
  return jobTimes.flatMap((time) => {
    const curves = distributionsByPolicy(runs, time).map(({ policy, label, bySeed }) => {
      const jobs = bySeed.reduce((sum, { all }) => sum + all.jobs, 0);
      let count = 0;
      const points = mergeHistograms(bySeed.map((each) => each[time.name])).map(([x, inBin]) => ({
        x,
        y: (100 * (count += inBin)) / jobs,
      }));
      return { policy, label, points };
    });
    if (curves.length === 0) return [];
    const [min, max] = extentOf(
      curves.flatMap(({ points }) => points.map(({ x }) => x).filter((x) => x > 0)),
    );
    // Leave room on the left, so that the share of zeros is distinct from the first positive value.
    const hasZeros = curves.some(({ points }) => points[0]?.x === 0);
    const xAxis = logAxis([Math.max(secondsMin, hasZeros ? min * 0.99 : min), Math.max(1, max)]);
    const lines = curves.map(({ label, points }) => ({
      label,
      points: [
        ...(points[0]?.x === 0 ? [] : [{ x: 0, y: 0 }]),
        ...points,
        { x: Infinity, y: points.at(-1)?.y ?? 0 },
      ],
    }));
    const title = `Cumulative distribution of ${time.title.toLowerCase()}`;
    return {
      name: `cdf-${time.name}`,
      caption: `${title}, over the jobs of all seeds. A curve ends below 100% if some jobs never ${time.covers}.`,
      svg: renderLineChart({
        title,
        xTitle: `${time.title} (s)`,
        yTitle: 'Cumulative share of jobs (%)',
        xAxis,
        yAxis: linearAxis([0, 100]),
        shape: 'steps',
        lines,
      }),
      rows: curves.flatMap(({ policy, points }) =>
        points.map(({ x, y }) => ({ policy, seconds: x, percent: y })),
      ),
    };
  });
}
