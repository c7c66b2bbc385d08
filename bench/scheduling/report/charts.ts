import { parse, View, type Spec } from 'vega';
import { compile, type TopLevelSpec } from 'vega-lite';

import type { ReplayReport } from '../replay/replay.ts';

/** A picture with the specification that it was drawn from (Vega-Lite), so that others can change it. */
export interface Chart {
  readonly title: string;
  readonly spec: TopLevelSpec;
}

const pointsPerCurveMax = 300;

/** What is worth seeing of some replays: a curve for each policy and seed. */
export function chartsOf(reports: readonly ReplayReport[]): readonly Chart[] {
  const usages = [
    ['CPU given to pods, %', 'cpuPercent'],
    ['GPUs given to pods, %', 'gpuPercent'],
    ['GPUs that are free and of no use, %', 'fragmentedPercent'],
    ['pods that wait', 'pendingPods'],
  ] as const;
  const charts = usages.flatMap(([title, key]): Chart[] => {
    const values = reports.flatMap(({ policy, seed, samples }) =>
      samples.map((sample) => ({ policy, seed, hours: sample.atMillis / 3.6e6, value: sample[key] })),
    );
    if (values.every(({ value }) => value === 0)) return [];
    return [lines(title, values, { field: 'hours', title: 'hours' })];
  });
  const waits = reports.flatMap(({ policy, seed, jobs }) => {
    const seconds = jobs
      .flatMap(({ startMillis, submitMillis }) =>
        startMillis === null ? [] : (startMillis - submitMillis) / 1000,
      )
      .toSorted((a, b) => a - b);
    const step = Math.max(1, Math.floor(seconds.length / pointsPerCurveMax));
    return seconds
      .filter((_, i) => i % step === 0 || i === seconds.length - 1)
      .map((each, i) => ({
        policy,
        seed,
        seconds: Math.max(0.1, each),
        value: (100 * (i * step + 1)) / jobs.length,
      }));
  });
  return [
    ...charts,
    lines('jobs that started after at most so many seconds, %', waits, {
      field: 'seconds',
      title: 'seconds',
      isLog: true,
    }),
  ];
}

function lines(
  title: string,
  values: readonly object[],
  x: { readonly field: string; readonly title: string; readonly isLog?: boolean },
): Chart {
  const scale = x.isLog === true ? { scale: { type: 'log' as const } } : {};
  const spec: TopLevelSpec = {
    $schema: 'https://vega.github.io/schema/vega-lite/v6.json',
    width: 640,
    height: 260,
    data: { values: values as object[] },
    mark: { type: 'line', interpolate: 'step-after', strokeWidth: 1.5 },
    encoding: {
      x: { field: x.field, type: 'quantitative', title: x.title, ...scale },
      y: { field: 'value', type: 'quantitative', title },
      color: { field: 'policy', type: 'nominal', title: 'policy' },
      detail: { field: 'seed', type: 'nominal' },
    },
  };
  return { title, spec };
}

/** The same picture for the same specification, byte for byte. */
export async function svgOf({ spec }: Chart): Promise<string> {
  const view = new View(parse(compile(spec).spec as Spec), { renderer: 'none' });
  const svg = await view.toSVG();
  view.finalize();
  return svg;
}
