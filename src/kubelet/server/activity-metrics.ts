import type { MetricFamily } from '../../base/metrics-text.ts';
import type { DiskSpace } from '../../platform/files.ts';
import type { NodeActivity, PodActivity } from '../node/activity.ts';
import { cadvisorLabelsOf, filesystemUsageHelp, rootLabels } from './container-metrics.ts';
import { familiesOf, type Family, type Sample } from './metric-families.ts';

const networkCounters = [
  ['bytes', 'bytes', 'Bytes'],
  ['packets', 'packets', 'Packets'],
  ['errors', 'errors', 'Errors'],
  ['packets_dropped', 'dropped', 'Dropped packets'],
] as const;

const diskCounters = [
  ['container_fs_reads_total', 'reads', 'Read operations on a block device.'],
  ['container_fs_writes_total', 'writes', 'Write operations on a block device.'],
  ['container_fs_reads_bytes_total', 'readBytes', 'Bytes read from a block device.'],
  ['container_fs_writes_bytes_total', 'writtenBytes', 'Bytes written to a block device.'],
] as const;

/** Returns the metrics of `/metrics/cadvisor` for network traffic, disks and OOM kills. */
export function activityMetrics(pods: readonly PodActivity[], node?: NodeActivity): readonly MetricFamily[] {
  const interfaces = pods.flatMap(({ pod, interfaces: own }) => {
    // cAdvisor attributes traffic to the pause container, and some dashboards require its image and name.
    const labels = { ...cadvisorLabelsOf(pod), image: 'pause', name: pod.metadata.uid };
    return own.map((traffic) => ({ traffic, labels: { ...labels, interface: traffic.name } }));
  });
  for (const traffic of node?.interfaces ?? [])
    interfaces.push({ traffic, labels: { ...rootLabels, interface: traffic.name } });
  const ofFilesystem = (value: (space: DiskSpace) => number): Sample[] =>
    node === undefined ? [] : [[{ ...rootLabels, device: node.device }, value(node.space)]];
  const disks = pods.flatMap(({ pod, disks: own }) =>
    own.map((io) => ({ io, labels: { ...cadvisorLabelsOf(pod, io), device: io.device } })),
  );
  // The name replaces the ID, so that the series continues after a restart, and `increase` shows the kill.
  const kills = pods.flatMap(({ pod, oomKills }) =>
    [...oomKills].map(([name, { total }]): Sample => [
      cadvisorLabelsOf(pod, { name, containerId: name }),
      total,
    ]),
  );
  return familiesOf([
    ...(['receive', 'transmit'] as const).flatMap((direction) =>
      networkCounters.map(([name, field, subject]): Family => [
        `container_network_${direction}_${name}_total`,
        'counter',
        `${subject} in the ${direction} direction of an interface.`,
        interfaces.map(({ labels, traffic }) => [labels, traffic[direction][field]]),
      ]),
    ),
    ...diskCounters.map(([name, field, help]): Family => [
      name,
      'counter',
      help,
      disks.map(({ labels, io }) => [labels, io[field]]),
    ]),
    [
      'container_fs_usage_bytes',
      'gauge',
      filesystemUsageHelp,
      ofFilesystem(({ totalBytes, freeBytes }) => totalBytes - freeBytes),
    ],
    [
      'container_fs_limit_bytes',
      'gauge',
      "Size of the node's file system.",
      ofFilesystem(({ totalBytes }) => totalBytes),
    ],
    ['container_oom_events_total', 'counter', 'OOM kills in the container, across its restarts.', kills],
  ]);
}
