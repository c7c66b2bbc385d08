import { notFound } from '../../api/meta/errors.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { nodeMetrics, podMetrics, resourceMetrics } from '../../api/kinds/resource-metrics.ts';
import { formatQuantity } from '../../api/formats/quantity.ts';
import { apiVersionOf } from '../../api/meta/resource.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Platform } from '../../platform/platform.ts';
import { CachedObjects } from '../admission/cached-objects.ts';
import { knownKubeletAddress } from '../kubelets/kubelet-address.ts';
import type { KubeletClient } from '../kubelets/kubelet-client.ts';
import type { Registries } from '../registry/registries.ts';
import { podUsage, usageOf } from '../resource-metrics/usage.ts';
import type { Usage } from '../resource-metrics/usage.ts';
import { UsageMeter } from '../resource-metrics/usage-meter.ts';
import type { ReadOnlyResource, Subject } from './virtual-resource.ts';

const nodes = { group: '', version: 'v1', resource: 'nodes' } as const;
const pods = { group: '', version: 'v1', resource: 'pods' } as const;

/**
 * Serves metrics.k8s.io while any kubelet has a known address. Nodes and pods without samples are omitted.
 */
export function usageResources(
  platform: Platform,
  registries: Registries,
  options: {
    readonly kubelets: KubeletClient;
    /** Reports whether this server should serve the group. An installed metrics-server takes precedence. */
    readonly isServed: (groupVersion: string) => boolean;
  },
): readonly ReadOnlyResource[] {
  const { clock } = platform;
  const objects = new CachedObjects(registries);
  const meter = new UsageMeter(platform, options.kubelets);
  const isServed = (): boolean => {
    const registry = registries.core('nodes');
    if (!options.isServed(apiVersionOf(resourceMetrics)) || !registry.cache.ready) return false;
    const known = registry.cache.snapshot(registry.keyPrefixOf(undefined)).objects;
    return known.some(({ object }) => knownKubeletAddress(object as Node) !== undefined);
  };
  const ofNodes: ReadOnlyResource = {
    served: nodeMetrics,
    isServed,
    subjects: () => objects.list<Node>(nodes),
    missing: (name) => notFound({ group: resourceMetrics.group, resource: 'nodemetrics' }, name),
    async read(subjects) {
      const measured = await meter.measure(subjects as readonly Node[]);
      return subjects.flatMap((node) => {
        const series = measured.get(node.metadata.name)?.node;
        const usage = series && usageOf(series);
        if (usage === undefined) return [];
        return [{ ...headOf(node, usage, clock.wallMillis()), usage: amountsOf(usage) }];
      });
    },
  };
  const ofPods: ReadOnlyResource = {
    served: podMetrics,
    isServed,
    subjects: async (namespace) =>
      (await objects.list<Pod>(pods, namespace)).filter(({ status }) => status?.phase === 'Running'),
    missing: (name, namespace) =>
      notFound({ group: resourceMetrics.group, resource: 'podmetrics' }, `${namespace}/${name}`),
    async read(subjects) {
      const wanted = subjects as readonly Pod[];
      // Scrape only the nodes that run these pods.
      const hosts = new Set(wanted.map(({ spec }) => spec.nodeName));
      const hostNodes = (await objects.list<Node>(nodes)).filter(({ metadata }) => hosts.has(metadata.name));
      const measured = await meter.measure(hostNodes);
      return wanted.flatMap((pod) => {
        const { namespace = '', name } = pod.metadata;
        const node = measured.get(pod.spec.nodeName ?? '');
        const [first, ...others] = (node && podUsage(node, namespace, name)) ?? [];
        if (first === undefined) return [];
        const containers = [first, ...others].map((one) => ({ name: one.name, usage: amountsOf(one.usage) }));
        return [{ ...headOf(pod, first.usage, clock.wallMillis()), containers }];
      });
    },
  };
  return [ofNodes, ofPods];
}

/** Returns the metadata, timestamp and window of a metrics object. */
function headOf({ metadata }: Subject, { atMillis, windowMillis }: Usage, nowMillis: number): JsonMap {
  const { name, namespace, labels } = metadata;
  return {
    metadata: {
      name,
      ...(namespace !== undefined && { namespace }),
      creationTimestamp: formatTime(nowMillis),
      ...(labels !== undefined && { labels }),
    },
    timestamp: formatTime(atMillis),
    window: `${Math.round(windowMillis) / 1000}s`,
  };
}

/** Formats usage as metrics-server does, in nanocores and kibibytes. */
function amountsOf({ cpuCores, memoryBytes }: Usage): JsonMap {
  const nanos = (amount: number): bigint => BigInt(Math.round(amount * 1e9));
  return {
    cpu: formatQuantity({ nanos: nanos(cpuCores), format: 'DecimalSI' }),
    memory: formatQuantity({ nanos: BigInt(Math.round(memoryBytes)) * 1_000_000_000n, format: 'BinarySI' }),
  };
}
