import type { ResourceList } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import { allContainers } from '../../api/pods/all-containers.ts';
import { mustParseQuantity, quantityValue } from '../../api/formats/quantity.ts';
import type { MetricFamily } from '../../base/metrics-text.ts';
import { cgroupParentOf, containerResourcesOf } from '../container/resources.ts';
import { workingSetOf, type ContainerUsage, type MachineUsage, type PodUsage } from '../node/usage.ts';
import type { ContainerResources } from '../runtime/runtime.ts';
import { familiesOf } from './metric-families.ts';
import type { Family, Sample } from './metric-families.ts';

const nanosPerSecond = 1e9;
const quotaPeriodMicros = 100_000;

/** The labels of the root cgroup, whose series describe the whole node. */
export const rootLabels = { container: '', id: '/', image: '', name: '', namespace: '', pod: '' };
export const filesystemUsageHelp =
  "Size of a container's writable layer, or used space of the node's file system.";

/** The metrics that not every runtime or isolation level measures. */
const details: readonly (readonly [
  string,
  Family[1],
  string,
  (usage: ContainerUsage) => number | undefined,
  ((node: MachineUsage) => number | undefined)?,
])[] = [
  [
    'container_memory_usage_bytes',
    'gauge',
    'Memory in use, including the page cache.',
    (each) => each.memory?.usageBytes,
    (node) => node.memory?.usageBytes,
  ],
  [
    'container_memory_rss',
    'gauge',
    'Anonymous memory in bytes.',
    (each) => each.memory?.rssBytes,
    (node) => node.memory?.rssBytes,
  ],
  ['container_memory_cache', 'gauge', 'Page cache in bytes.', (each) => each.memory?.cacheBytes],
  [
    'container_cpu_cfs_periods_total',
    'counter',
    'Elapsed periods of the CPU limit.',
    (each) => each.throttling?.periods,
  ],
  [
    'container_cpu_cfs_throttled_periods_total',
    'counter',
    'Periods in which the container reached its CPU limit.',
    (each) => each.throttling?.throttledPeriods,
  ],
  [
    'container_cpu_cfs_throttled_seconds_total',
    'counter',
    'Time for which the container was throttled.',
    (each) => each.throttling && each.throttling.throttledNanos / nanosPerSecond,
  ],
  ['container_fs_usage_bytes', 'gauge', filesystemUsageHelp, (each) => each.writableLayer?.usedBytes],
  [
    'container_threads',
    'gauge',
    'Number of threads.',
    (each) => each.processCount,
    (node) => node.processes?.running,
  ],
];

/**
 * Returns the metrics of `/metrics/cadvisor`: those that runtimes can supply, under the names that dashboards
 * and alerts expect. Pod-level series have an empty `container` label.
 */
export function containerMetrics(
  capacity: ResourceList,
  node: MachineUsage | undefined,
  pods: readonly PodUsage[],
  nowMillis: number,
): readonly MetricFamily[] {
  type Used = Pick<PodUsage, 'cpuUsageNanos' | 'workingSetBytes' | 'atMillis'>;
  const used = (value: (usage: Used) => number, more: Readonly<Record<string, string>> = {}): Sample[] =>
    pods.flatMap((usage) => [
      [{ ...cadvisorLabelsOf(usage.pod), ...more }, value(usage), usage.atMillis] as const,
      ...usage.containers.map(
        (each) => [{ ...cadvisorLabelsOf(usage.pod, each), ...more }, value(each), each.atMillis] as const,
      ),
    ]);
  const ofRoot = (value?: (usage: MachineUsage) => number | undefined, more = {}): Sample[] => {
    const measured = node && value?.(node);
    return measured === undefined ? [] : [[{ ...rootLabels, ...more }, measured, nowMillis]];
  };
  const ofContainers = (value: (container: ContainerUsage) => number | undefined): Sample[] =>
    pods.flatMap((usage) =>
      usage.containers.flatMap((each): Sample[] => {
        const measured = value(each);
        return measured === undefined ? [] : [[cadvisorLabelsOf(usage.pod, each), measured]];
      }),
    );
  const limits = (value: (resources: ContainerResources) => number | undefined): Sample[] =>
    pods.flatMap((usage) =>
      usage.containers.flatMap((each) => {
        const spec = allContainers(usage.pod.spec).find(({ name }) => name === each.name);
        const limit = spec && value(containerResourcesOf(usage.pod, spec, capacity));
        return limit === undefined ? [] : [[cadvisorLabelsOf(usage.pod, each), limit] as const];
      }),
    );
  const sizeOf = (resource: string): Sample[] => [
    [{}, quantityValue(mustParseQuantity(capacity[resource] ?? '0'))],
  ];
  return familiesOf([
    [
      'container_cpu_usage_seconds_total',
      'counter',
      'Cumulative cpu time consumed in seconds.',
      [...ofRoot(cpuSecondsOf, { cpu: 'total' }), ...used(cpuSecondsOf, { cpu: 'total' })],
    ],
    [
      'container_memory_working_set_bytes',
      'gauge',
      'Current working set in bytes.',
      [...ofRoot(workingSetOf), ...used(({ workingSetBytes }) => workingSetBytes)],
    ],
    ...details.map(([name, type, help, value, rootValue]): Family => [
      name,
      type,
      help,
      [...ofRoot(rootValue), ...ofContainers(value)],
    ]),
    [
      'container_last_seen',
      'gauge',
      'Last time a container was seen by the exporter',
      ofContainers(() => Math.floor(nowMillis / 1000)),
    ],
    [
      'container_start_time_seconds',
      'gauge',
      'Start time of the container since unix epoch in seconds.',
      ofContainers(({ startedAtMillis }) => startedAtMillis / 1000),
    ],
    [
      'container_spec_cpu_period',
      'gauge',
      'CPU period of the container.',
      limits(({ cpuQuotaMicros }) => cpuQuotaMicros && quotaPeriodMicros),
    ],
    [
      'container_spec_cpu_quota',
      'gauge',
      'CPU quota of the container.',
      limits(({ cpuQuotaMicros }) => cpuQuotaMicros),
    ],
    [
      'container_spec_cpu_shares',
      'gauge',
      'CPU share of the container.',
      limits(({ cpuShares }) => cpuShares),
    ],
    [
      'container_spec_memory_limit_bytes',
      'gauge',
      'Memory limit for the container.',
      [
        ...ofRoot(({ memoryTotalBytes }) => memoryTotalBytes),
        ...limits(({ memoryLimitBytes }) => memoryLimitBytes ?? 0),
      ],
    ],
    ['machine_cpu_cores', 'gauge', 'Number of logical CPU cores.', sizeOf('cpu')],
    ['machine_memory_bytes', 'gauge', 'Amount of memory installed on the machine.', sizeOf('memory')],
  ]);
}

function cpuSecondsOf({ cpuUsageNanos }: Pick<PodUsage, 'cpuUsageNanos'>): number {
  return cpuUsageNanos / nanosPerSecond;
}

export function cadvisorLabelsOf(
  pod: Pod,
  container?: Pick<ContainerUsage, 'name' | 'containerId'>,
): Record<string, string> {
  const parent = cgroupParentOf(pod);
  const spec = allContainers(pod.spec).find(({ name }) => name === container?.name);
  return {
    container: container?.name ?? '',
    id: container === undefined ? parent : `${parent}/${container.containerId}`,
    image: spec?.image ?? '',
    name: container?.containerId ?? '',
    namespace: pod.metadata.namespace ?? '',
    pod: pod.metadata.name,
  };
}
