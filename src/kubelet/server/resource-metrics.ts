import type { MetricFamily } from '../../base/metrics-text.ts';
import { workingSetOf, type MachineUsage, type PodUsage } from '../node/usage.ts';
import { familiesOf } from './metric-families.ts';
import type { Family, Sample } from './metric-families.ts';

const nanosPerSecond = 1e9;

/**
 * Returns the metrics of `/metrics/resource`, the source for `kubectl top` and the autoscaler.
 * Samples carry the time of their measurement.
 */
export function resourceMetrics(
  node: MachineUsage | undefined,
  pods: readonly PodUsage[],
  nowMillis: number,
): readonly MetricFamily[] {
  const podLabels = ({ pod }: PodUsage): Record<string, string> => ({
    namespace: pod.metadata.namespace ?? '',
    pod: pod.metadata.name,
  });
  const containerSamples = (
    value: (usage: PodUsage['containers'][number]) => readonly [number, number?],
  ): Sample[] =>
    pods.flatMap((usage) =>
      usage.containers.map((each): Sample => [{ container: each.name, ...podLabels(usage) }, ...value(each)]),
    );
  const nodeSamples = (value: (usage: MachineUsage) => number): Sample[] =>
    node === undefined ? [] : [[{}, value(node), nowMillis]];
  const families: readonly Family[] = [
    [
      'container_cpu_usage_seconds_total',
      'counter',
      'Cumulative cpu time consumed by the container in core-seconds',
      containerSamples(({ cpuUsageNanos, atMillis }) => [cpuUsageNanos / nanosPerSecond, atMillis]),
    ],
    [
      'container_memory_working_set_bytes',
      'gauge',
      'Current working set of the container in bytes',
      containerSamples(({ workingSetBytes, atMillis }) => [workingSetBytes, atMillis]),
    ],
    [
      'container_start_time_seconds',
      'gauge',
      'Start time of the container since unix epoch in seconds',
      containerSamples(({ startedAtMillis }) => [startedAtMillis / 1000]),
    ],
    [
      'node_cpu_usage_seconds_total',
      'counter',
      'Cumulative cpu time consumed by the node in core-seconds',
      nodeSamples(({ cpuUsageNanos }) => cpuUsageNanos / nanosPerSecond),
    ],
    [
      'node_memory_working_set_bytes',
      'gauge',
      'Current working set of the node in bytes',
      nodeSamples(workingSetOf),
    ],
    [
      'pod_cpu_usage_seconds_total',
      'counter',
      'Cumulative cpu time consumed by the pod in core-seconds',
      pods.map((usage) => [podLabels(usage), usage.cpuUsageNanos / nanosPerSecond, usage.atMillis]),
    ],
    [
      'pod_memory_working_set_bytes',
      'gauge',
      'Current working set of the pod in bytes',
      pods.map((usage) => [podLabels(usage), usage.workingSetBytes, usage.atMillis]),
    ],
    // Some clients still read the older name, scrape_error.
    ...['resource_scrape_error', 'scrape_error'].map(
      (name) =>
        [
          name,
          'gauge',
          '1 if there was an error while getting container metrics, 0 otherwise',
          [[{}, 0]],
        ] as const,
    ),
  ];
  return familiesOf(families);
}
