import type { LatencyHistogram } from '../availability/latency-histogram.ts';
import type { Metrics } from './metric.ts';

/** Returns the mean and the percentiles under `name`, or nothing if there is no sample. */
export function latencyMetrics(name: string, histogram: LatencyHistogram): Metrics {
  const { count, sumMillis } = histogram;
  if (count === 0) return {};
  return {
    [name]: sumMillis / count,
    [`${name}-p50`]: histogram.millisAt(Math.ceil(0.5 * count))!,
    [`${name}-p99`]: histogram.millisAt(Math.ceil(0.99 * count))!,
  };
}
