/** Compares what the pods of a node use with its size. The scheduler sees only their requests. */

import type { Node } from '../../src/api/types/node.ts';
import type { CpuAndMemory } from '../../src/scheduler/state/amounts.ts';
import { sumOf } from '../../src/scheduler/state/node-usage.ts';
import { demandOf } from '../scheduling/usage/model.ts';
import { nextViewOf, type Inventory, type PlanPod } from './inventory.ts';
import { isVirtual, nameOf } from './nodes.ts';
import type { Placement } from './placement.ts';

export const loadResources = [
  ['cpu', 'milliCpu'],
  ['memory', 'memoryBytes'],
] as const;

/** Returns the total usage of the pods, or their total requests where those are higher. */
export function loadOf(pods: readonly PlanPod[]): CpuAndMemory {
  const used = sumOf(pods.map(({ usage, view }) => demandOf(usage, view.shape.requests)));
  const requested = sumOf(pods.map(({ view }) => view.shape.requests));
  return {
    milliCpu: Math.max(used.milliCpu, requested.milliCpu),
    memoryBytes: Math.max(used.memoryBytes, requested.memoryBytes),
  };
}

/** Returns the loads that exceed `percentMax` of what is allocatable. `isNew` marks those above the dump's load. */
export function findOverloads(
  inventory: Inventory,
  placement: Placement,
  percentMax: number,
  nodes: Iterable<Node> = placement.nodes.values(),
): readonly { node: Node; resource: string; percent: number; isNew: boolean }[] {
  if (percentMax === 100 && !inventory.hasUsage) return [];
  return [...nodes].flatMap((node) => {
    const asPlaced = (pod: PlanPod): PlanPod =>
      pod.view.nodeName === nameOf(node) ? pod : { ...pod, view: nextViewOf(pod) };
    const load = loadOf(placement.podsOn(node).map(asPlaced));
    return loadResources.flatMap(([resource, key]) => {
      const percent = Math.ceil((100 * load[key]) / Math.max(1, placement.viewOf(node).allocatable[key]));
      if (percent <= percentMax || isVirtual(node)) return [];
      const isNew = !inventory.nodes.includes(node) || load[key] > loadOf(inventory.presentPodsOn(node))[key];
      return { node, resource, percent, isNew };
    });
  });
}
