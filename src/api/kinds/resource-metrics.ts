import { addQuantities, formatQuantity, mustParseQuantity } from '../formats/quantity.ts';
import type { Quantity } from '../formats/quantity.ts';
import type { Column } from '../meta/resource.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { nameOf } from './cells.ts';
import { viewOf } from './define.ts';
import type { View } from './define.ts';

/**
 * The current resource usage of nodes and pods, which `kubectl top` and the HorizontalPodAutoscaler read. In
 * Kubernetes an extension server (metrics-server) provides this group, so it is served like one: as JSON, and
 * listed after the built-in groups.
 */
export const resourceMetrics = { group: 'metrics.k8s.io', version: 'v1beta1' } as const;

const usage: JsonMap = {
  description: 'CPU usage in cores, and the memory working set.',
  type: 'object',
  additionalProperties: { type: 'string' },
};

export const nodeMetrics: View = metricsView('nodes', 'NodeMetrics', { usage }, (object) => [
  mapOf(object['usage']),
]);

export const podMetrics: View = metricsView(
  'pods',
  'PodMetrics',
  {
    containers: {
      description: 'The resource usage of each container in the pod.',
      type: 'array',
      items: { type: 'object', properties: { name: { type: 'string' }, usage } },
    },
  },
  (object) => listOf(object['containers']).map((container) => mapOf(mapOf(container)['usage'])),
);

function metricsView(
  resource: 'nodes' | 'pods',
  kind: string,
  properties: JsonMap,
  usagesOf: (object: JsonMap) => readonly JsonMap[],
): View {
  const info = {
    ...resourceMetrics,
    resource,
    singular: '',
    kind,
    namespaced: resource === 'pods',
    verbs: ['get', 'list'],
    shortNames: [],
    categories: [],
    columns: [
      column('Name', 'name'),
      column('cpu', 'quantity'),
      column('memory', 'quantity'),
      column('Window', 'duration'),
    ],
    selectableFields: [],
    storagePrefix: undefined,
    subresources: [],
    isCustom: true,
    publishedSchema: {
      type: 'object',
      properties: {
        timestamp: {
          description: 'The end of the measurement interval.',
          type: 'string',
          format: 'date-time',
        },
        window: { description: 'The length of the measurement interval, such as 15.02s.', type: 'string' },
        ...properties,
      },
    },
  } as const;
  return viewOf(info, {
    cells(object) {
      const usages = usagesOf(object);
      return [nameOf(object), sumOf(usages, 'cpu'), sumOf(usages, 'memory'), textOf(object['window'])];
    },
  });
}

function column(name: string, format: string): Column {
  return { name, type: 'string', format, description: '', priority: 0 };
}

function sumOf(usages: readonly JsonMap[], resource: 'cpu' | 'memory'): string {
  const zero: Quantity = { nanos: 0n, format: 'DecimalSI' };
  const amounts = usages.map((one) => mustParseQuantity(textOf(one[resource])));
  return formatQuantity(amounts.reduce(addQuantities, zero));
}
