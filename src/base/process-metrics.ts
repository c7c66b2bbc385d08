import type { Metrics } from './metrics.ts';

/** The resource usage of this process, as reported by the operating system. */
export interface ProcessFacts {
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
export function addProcessMetrics(metrics: Metrics, facts: () => ProcessFacts): void {
  metrics.counted(
    'process_cpu_seconds_total',
    'Total user and system CPU time spent in seconds.',
    () => facts().cpuSeconds,
  );
  const gauges: readonly (readonly [
    name: string,
    help: string,
    read: (of: ProcessFacts) => number | undefined,
  ])[] = [
    ['process_resident_memory_bytes', 'Resident memory size in bytes.', (of) => of.residentBytes],
    ['process_virtual_memory_bytes', 'Virtual memory size in bytes.', (of) => of.virtualBytes],
    ['process_open_fds', 'Number of open file descriptors.', (of) => of.openFiles],
    ['os_fd_used', 'The number of used file descriptors.', (of) => of.openFiles],
    ['os_fd_limit', 'The file descriptor limit.', (of) => of.filesMax],
    ['process_max_fds', 'Maximum number of open file descriptors.', (of) => of.filesMax],
    [
      'process_start_time_seconds',
      'Start time of the process since unix epoch in seconds.',
      (of) => of.startSeconds,
    ],
  ];
  for (const [name, help, read] of gauges) metrics.gauge(name, help, () => read(facts()));
}
