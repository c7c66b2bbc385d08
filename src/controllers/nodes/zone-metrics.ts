import type { CounterFamily, Metrics } from '../../base/metrics.ts';

export interface Zone {
  count: number;
  downCount: number;
}

/** The metrics of the node lifecycle controller, under kube-controller-manager's names. */
export class ZoneMetrics {
  /** The zones of the latest check, by label value. Empty while another controller manager leads. */
  zones: ReadonlyMap<string, Zone> = new Map();
  readonly evictions: CounterFamily;

  constructor(metrics: Metrics) {
    const gauge = (name: string, help: string, read: (zone: Zone) => number): void =>
      metrics.labelled(name, help, 'gauge', ['zone'], () =>
        Array.from(this.zones, ([label, zone]) => [[label], read(zone)]),
      );
    gauge('node_collector_zone_size', 'Number of registered nodes in a zone.', ({ count }) => count);
    gauge(
      'node_collector_unhealthy_nodes_in_zone',
      'Number of nodes in a zone that are not ready.',
      ({ downCount }) => downCount,
    );
    gauge(
      'node_collector_zone_health',
      'Percentage of the nodes in a zone that are ready.',
      ({ count, downCount }) => (100 * (count - downCount)) / count,
    );
    this.evictions = metrics.counters(
      'node_collector_evictions_total',
      'Number of times that the pods of a node were marked for eviction.',
      ['zone'],
    );
  }
}
