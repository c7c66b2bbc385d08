import { quantile } from '../../replay/metrics.ts';

/** Pods that got a node each second, by this host's clock, as scheduler_perf takes them. */
export interface Throughput {
  readonly average: number;
  readonly p50: number;
  readonly p90: number;
  readonly p95: number;
  readonly p99: number;
}

/** `rates` of short times, or none when all was over sooner. */
export function throughputOf(rates: readonly number[], average: number): Throughput {
  const at = (share: number): number => quantile(rates.length === 0 ? [average] : [...rates], share);
  return { average, p50: at(0.5), p90: at(0.9), p95: at(0.95), p99: at(0.99) };
}
