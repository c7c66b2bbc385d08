import type { Metrics } from './metrics.ts';

/** The resource usage of this process, as reported by the operating system. */
export interface ProcessStats {
  /** Total user and system CPU time. */
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  readonly virtualBytes?: number;
  readonly openFiles?: number;
  readonly filesMax?: number;
  /** The start time, in seconds since the Unix epoch. */
  readonly startSeconds: number;
}

/** Registers the `process_*` metrics under the names that the Prometheus client uses. */
export function addProcessMetrics(metrics: Metrics, readStats: () => ProcessStats): void {
  metrics.counterFunc(
    'process_cpu_seconds_total',
    'Total user and system CPU time spent in seconds.',
    () => readStats().cpuSeconds,
  );
  const gauges: readonly (readonly [
    name: string,
    help: string,
    read: (stats: ProcessStats) => number | undefined,
  ])[] = [
    ['process_resident_memory_bytes', 'Resident memory size in bytes.', (stats) => stats.residentBytes],
    ['process_virtual_memory_bytes', 'Virtual memory size in bytes.', (stats) => stats.virtualBytes],
    ['process_open_fds', 'Number of open file descriptors.', (stats) => stats.openFiles],
    ['os_fd_used', 'The number of used file descriptors.', (stats) => stats.openFiles],
    ['os_fd_limit', 'The file descriptor limit.', (stats) => stats.filesMax],
    ['process_max_fds', 'Maximum number of open file descriptors.', (stats) => stats.filesMax],
    [
      'process_start_time_seconds',
      'Start time of the process since unix epoch in seconds.',
      (stats) => stats.startSeconds,
    ],
  ];
  for (const [name, help, read] of gauges) metrics.gauge(name, help, () => read(readStats()));
}
