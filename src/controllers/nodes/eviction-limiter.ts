import type { Node } from '../../api/types/node.ts';
import { isNodeReady } from '../../api/nodes/node-state.ts';
import { hasEvictionTaint } from './node-health.ts';
import type { Zone, ZoneMetrics } from './zone-metrics.ts';

/**
 * Rate-limits evictions from unhealthy nodes, per zone (node_lifecycle_controller.go). When many nodes fail
 * at once, the network is the likelier cause, and moving all their pods would do more harm than waiting.
 */

/** A zone is partially disrupted when at least this many of its nodes, and this fraction, are down. */
const downCountMin = 3;
const unhealthyZoneThreshold = 0.55;
/** Evictions stop in a partially disrupted zone with at most this many nodes. */
const smallZoneMax = 50;

/** Eviction rates in nodes per second. */
export interface EvictionRates {
  readonly usual: number;
  /** The rate for a large zone that is partially disrupted. */
  readonly secondary: number;
}

export class EvictionLimiter {
  readonly #rates: EvictionRates;
  readonly #metrics: ZoneMetrics | undefined;
  /** The earliest time of the next eviction, by zone. */
  readonly #nextMillis = new Map<string, number>();

  constructor(rates: EvictionRates, metrics?: ZoneMetrics) {
    this.#rates = rates;
    this.#metrics = metrics;
  }

  /**
   * Returns the nodes whose pods should be, or already are being, evicted. If every zone is down, the
   * controller is probably the one that is partitioned, so the result is empty and ongoing evictions are
   * cancelled.
   */
  selectNodesToEvict(
    nodes: readonly Node[],
    unresponsive: ReadonlySet<string>,
    nowMillis: number,
  ): ReadonlySet<string> {
    const isDown = (node: Node): boolean => !isNodeReady(node) || unresponsive.has(node.metadata.name);
    const zones = new Map<string, Zone>();
    for (const node of nodes) {
      const zone = zones.getOrInsertComputed(zoneOf(node), () => ({ count: 0, downCount: 0 }));
      zone.count++;
      if (isDown(node)) zone.downCount++;
    }
    if (this.#metrics !== undefined) this.#metrics.zones = zones;
    if ([...zones.values()].every(({ count, downCount }) => count === downCount)) return new Set();
    const chosen = new Set<string>();
    for (const node of nodes.filter(isDown)) {
      const name = zoneOf(node);
      const isEvicting = hasEvictionTaint(node);
      if (isEvicting || this.#tryAcquire(name, this.#rateOf(zones.get(name)!), nowMillis))
        chosen.add(node.metadata.name);
    }
    return chosen;
  }

  /**
   * Returns a zone's eviction rate. A fully disrupted zone uses the normal rate, because other zones can take
   * its pods.
   */
  #rateOf({ count, downCount }: Zone): number {
    const isPartiallyDisrupted =
      downCount < count && downCount >= downCountMin && downCount / count >= unhealthyZoneThreshold;
    if (!isPartiallyDisrupted) return this.#rates.usual;
    return count > smallZoneMax ? this.#rates.secondary : 0;
  }

  #tryAcquire(zone: string, rate: number, nowMillis: number): boolean {
    if (rate === 0 || nowMillis < (this.#nextMillis.get(zone) ?? 0)) return false;
    this.#nextMillis.set(zone, nowMillis + 1000 / rate);
    this.#metrics?.evictions.of(zone).add();
    return true;
  }
}

/** Returns the zone's key, which is empty for a node without topology labels. */
function zoneOf({ metadata: { labels = {} } }: Node): string {
  const [region = '', zone = ''] = [
    labels['topology.kubernetes.io/region'],
    labels['topology.kubernetes.io/zone'],
  ];
  return region === '' && zone === '' ? '' : `${region}:${zone}`;
}
