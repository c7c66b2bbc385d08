/**
 * Computes the energy and the emissions of a finished run from its placements and series. Without a series of power,
 * the energy equals that of ../replay/utilization.ts, which needs no placements.
 */

import type { PlacementLog } from '../placement/log.ts';
import { defaultWatts } from '../replay/utilization.ts';
import { NameList } from '../traces/unused.ts';
import type { RunSeries } from './run-series.ts';
import { constant, type Steps } from './steps.ts';

type Period = readonly [startMillis: number, endMillis: number];

const wattMillisPerKwh = 3.6e9;

/** Returns nothing if no series concerns energy. */
export function measureEnergy(
  series: RunSeries,
  log: PlacementLog,
  jobCount: number,
): { readonly energyKwh?: number; readonly carbonKg?: number | undefined } {
  if (!['carbon', 'power', ...Object.keys(defaultWatts)].some((name) => series.has(name))) return {};
  const models = new Map(log.listNodes().map(({ name, cpus }) => [name, modelOf(series, name, cpus)]));
  let [energyKwh, carbonKg] = [0, 0];
  const draw = (watts: Steps, factor: number, [start, end]: Period, carbon: Steps | undefined): void => {
    for (const { fromMillis, toMillis, value } of watts.between(start, end)) {
      const kwhPerMilli = (factor * value) / wattMillisPerKwh;
      energyKwh += kwhPerMilli * (toMillis - fromMillis);
      carbonKg += (kwhPerMilli * (carbon?.integral(fromMillis, toMillis) ?? 0)) / 1000;
    }
  };
  for (let index = 0; index < jobCount; index++) {
    for (const { job, node, startMillis, endMillis, podCount, cpus, gpus } of log.readRuns(index).flat()) {
      const model = models.get(node)!;
      const period = [startMillis, endMillis] as const;
      model.periods.push(period);
      if (model.whole !== undefined) continue;
      const own = series.ofJob('power', job);
      if (own !== undefined) draw(own, podCount, period, model.carbon);
      else {
        draw(model.cpu, cpus && cpus / model.cpus, period, model.carbon);
        draw(model.gpu, gpus, period, model.carbon);
      }
    }
  }
  for (const { whole, idle, periods, carbon } of models.values()) {
    let onUntil = -Infinity;
    for (const [start, end] of periods.toSorted((a, b) => a[0] - b[0])) {
      draw(whole ?? idle, 1, [Math.max(start, onUntil), end], carbon);
      onUntil = Math.max(onUntil, end);
    }
  }
  if (!series.has('carbon')) return { energyKwh };
  const unknown = [...models].filter(([, { carbon, periods }]) => carbon === undefined && periods.length > 0);
  const lines = new NameList(unknown.map(([name]) => name)).describe(
    (list) => `the metric carbon is left out, because the series has no values for the nodes ${list}`,
  );
  for (const line of lines) series.warn(line);
  return { energyKwh, carbonKg: unknown.length === 0 ? carbonKg : undefined };
}

function modelOf(series: RunSeries, node: string, cpus: number) {
  const whole = series.ofNode('power', node);
  const part = (name: keyof typeof defaultWatts): Steps =>
    whole ?? series.ofNode(name, node) ?? constant(defaultWatts[name]);
  return {
    cpus,
    whole,
    idle: part('idle-power'),
    cpu: part('cpu-power'),
    gpu: part('gpu-power'),
    carbon: series.ofNode('carbon', node),
    periods: [] as Period[],
  };
}
