import type { ResourceList } from '../../api/types/node.ts';
import { allContainers } from '../../api/pods/all-containers.ts';
import { mustParseQuantity, quantityValue } from '../../api/formats/quantity.ts';
import { cgroupParentOf, containerResourcesOf } from '../container/resources.ts';
import type { PodUsage } from '../node/usage.ts';
import type { ContainerResources } from '../runtime/runtime.ts';
import { familiesText } from './metric-families.ts';
import type { Sample } from './metric-families.ts';

const nanosPerSecond = 1e9;
const quotaPeriodMicros = 100_000;

/**
 * Renders `/metrics/cadvisor`: the cAdvisor metrics that runtimes can supply, under the names that dashboards
 * and alerts expect. Pod-level series have an empty `container` label.
 */
export function containerMetrics(
  capacity: ResourceList,
  pods: readonly PodUsage[],
  nowMillis: number,
): string {
  const labelsOf = (
    { pod }: PodUsage,
    container?: PodUsage['containers'][number],
  ): Record<string, string> => {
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
  };
  type Used = Pick<PodUsage, 'cpuUsageNanos' | 'workingSetBytes' | 'atMillis'>;
  const used = (value: (usage: Used) => number, more: Readonly<Record<string, string>> = {}): Sample[] =>
    pods.flatMap((usage) => [
      [{ ...labelsOf(usage), ...more }, value(usage), usage.atMillis] as const,
      ...usage.containers.map(
        (each) => [{ ...labelsOf(usage, each), ...more }, value(each), each.atMillis] as const,
      ),
    ]);
  const ofContainers = (value: (container: PodUsage['containers'][number]) => number): Sample[] =>
    pods.flatMap((usage) => usage.containers.map((each) => [labelsOf(usage, each), value(each)] as const));
  const limits = (value: (resources: ContainerResources) => number | undefined): Sample[] =>
    pods.flatMap((usage) =>
      usage.containers.flatMap((each) => {
        const spec = allContainers(usage.pod.spec).find(({ name }) => name === each.name);
        const limit = spec && value(containerResourcesOf(usage.pod, spec, capacity));
        return limit === undefined ? [] : [[labelsOf(usage, each), limit] as const];
      }),
    );
  const sizeOf = (resource: string): Sample[] => [
    [{}, quantityValue(mustParseQuantity(capacity[resource] ?? '0'))],
  ];
  return familiesText([
    [
      'container_cpu_usage_seconds_total',
      'counter',
      'Cumulative cpu time consumed in seconds.',
      used(({ cpuUsageNanos }) => cpuUsageNanos / nanosPerSecond, { cpu: 'total' }),
    ],
    [
      'container_memory_working_set_bytes',
      'gauge',
      'Current working set in bytes.',
      used(({ workingSetBytes }) => workingSetBytes),
    ],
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
      limits(({ memoryLimitBytes }) => memoryLimitBytes ?? 0),
    ],
    ['machine_cpu_cores', 'gauge', 'Number of logical CPU cores.', sizeOf('cpu')],
    ['machine_memory_bytes', 'gauge', 'Amount of memory installed on the machine.', sizeOf('memory')],
  ]);
}
