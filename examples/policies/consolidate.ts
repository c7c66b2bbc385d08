// Packs pods onto the fullest nodes, and empties the node that is used least.
import type { NodeInfo, PlacementPolicy } from 'drydock/scheduling';

const used = ({ requested, allocatable }: NodeInfo): number => requested.milliCpu / allocatable.milliCpu;

export const policy: PlacementPolicy = {
  descheduleIntervalMillis: 300_000,
  score: (_pod, node) => Math.min(100, Math.round(100 * used(node))),
  deschedule({ nodes }) {
    const [emptiest, ...others] = nodes.filter((node) => used(node) > 0).sort((a, b) => used(a) - used(b));
    if (emptiest === undefined || used(emptiest) > 0.5) return [];
    const room = others.reduce((sum, node) => sum + node.allocatable.milliCpu - node.requested.milliCpu, 0);
    // Free CPU is scattered, so ask for twice as much.
    return room >= 2 * emptiest.requested.milliCpu ? [...emptiest.pods.values()] : [];
  },
};
