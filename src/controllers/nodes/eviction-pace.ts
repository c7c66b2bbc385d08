import type { Node } from '../../api/types/node.ts';
import { isNodeReady } from '../../api/nodes/node-state.ts';
import { isRidOfPods } from './node-health.ts';

/**
 * How fast pods may be driven from nodes that are silent or not ready, zone by zone (node_lifecycle_controller.go). When much fails at once
 * the network is more likely broken than the nodes, and moving all their pods would do more harm than waiting.
 */

/** A zone is in trouble when at least so many of its nodes are down, and such a part of them. */
const downCountMin = 3;
const downPartMin = 0.55;
/** In a zone in trouble that is no larger nobody is evicted. */
const smallZoneMax = 50;

/** Nodes in a second. */
export interface EvictionRates {
  readonly usual: number;
  /** In a large zone that is in trouble. */
  readonly secondary: number;
}

interface Zone {
  count: number;
  downCount: number;
}

export class EvictionPace {
  readonly #rates: EvictionRates;
  /** By zone: when the next node may lose its pods. */
  readonly #nextMillis = new Map<string, number>();

  constructor(rates: EvictionRates) {
    this.#rates = rates;
  }

  /**
   * The nodes whose pods go now or are going already. None when every zone is down: then it is we who are cut off, and what has begun is
   * called off.
   */
  choose(nodes: readonly Node[], silent: ReadonlySet<string>, nowMillis: number): ReadonlySet<string> {
    const isDown = (node: Node): boolean => !isNodeReady(node) || silent.has(node.metadata.name);
    const zones = new Map<string, Zone>();
    for (const node of nodes) {
      const zone = zones.get(zoneOf(node)) ?? { count: 0, downCount: 0 };
      zones.set(zoneOf(node), zone);
      zone.count++;
      if (isDown(node)) zone.downCount++;
    }
    if ([...zones.values()].every(({ count, downCount }) => count === downCount)) return new Set();
    const chosen = new Set<string>();
    for (const node of nodes.filter(isDown)) {
      const name = zoneOf(node);
      const going = isRidOfPods(node);
      if (going || this.#take(name, this.#rateOf(zones.get(name)!), nowMillis))
        chosen.add(node.metadata.name);
    }
    return chosen;
  }

  /** A zone that is down as a whole is given up like a single node: others are there for its pods. */
  #rateOf({ count, downCount }: Zone): number {
    const isInTrouble = downCount < count && downCount >= downCountMin && downCount / count >= downPartMin;
    if (!isInTrouble) return this.#rates.usual;
    return count > smallZoneMax ? this.#rates.secondary : 0;
  }

  #take(zone: string, rate: number, nowMillis: number): boolean {
    if (rate === 0 || nowMillis < (this.#nextMillis.get(zone) ?? 0)) return false;
    this.#nextMillis.set(zone, nowMillis + 1000 / rate);
    return true;
  }
}

function zoneOf({ metadata: { labels = {} } }: Node): string {
  return `${labels['topology.kubernetes.io/region'] ?? ''}/${labels['topology.kubernetes.io/zone'] ?? ''}`;
}
