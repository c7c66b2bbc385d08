import type { Node } from '../../src/api/types/node.ts';
import type { Manifest } from '../manifests/manifest.ts';
import { templateOfNode, zoneLabel } from '../cluster/node-groups.ts';
import type { NodeGroup } from './application.ts';

/** Returns a group for each exported node, in their order, so that the first becomes agent-1. */
export function exportedNodeGroups(
  nodes: readonly Manifest[],
  capacity: NodeGroup['capacity'],
): readonly NodeGroup[] {
  return nodes.map(({ object }) => {
    const { taints, ...template } = templateOfNode(object as Node);
    const { [zoneLabel]: zone = 'a', ...labels } = template.labels;
    return {
      count: 1,
      zone,
      labels,
      ...(taints.length > 0 && { taints }),
      capacity: { ...template.capacity, ...capacity },
    };
  });
}
