import { quantile } from '../../statistics/summary.ts';

/** Pods bound per wall-clock second, with the statistics that scheduler_perf reports. */
export interface Throughput {
  readonly average: number;
  readonly p50: number;
  readonly p90: number;
  readonly p95: number;
  readonly p99: number;
}

/** `rates` are samples over short intervals. It is empty if the run ended before the first sample. */
export function throughputOf(rates: readonly number[], average: number): Throughput {
  const at = (share: number): number => quantile(rates.length === 0 ? [average] : [...rates], share);
  return { average, p50: at(0.5), p90: at(0.9), p95: at(0.95), p99: at(0.99) };
}
