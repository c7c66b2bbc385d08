import { amountNamed } from './amounts.ts';
import type { NodeView } from './node-view.ts';
import type { PodShape } from './pod-view.ts';

/** Returns how many pods with these requests fit into the node's free resources. Only `others` can be ignored. */
export function roomForRequests(
  node: NodeView,
  requests: PodShape['requests'],
  isIgnored: (name: string, node: NodeView) => boolean,
): number {
  const { allocatable, requested } = node;
  let room = node.podCountMax - node.entries.size;
  if (requests.milliCpu > 0)
    room = Math.min(room, (allocatable.milliCpu - requested.milliCpu) / requests.milliCpu);
  if (requests.memoryBytes > 0)
    room = Math.min(room, (allocatable.memoryBytes - requested.memoryBytes) / requests.memoryBytes);
  if (room < 1) return 0;
  for (const name in requests.others) {
    const amount = amountNamed(requests.others, name);
    if (amount === 0 || isIgnored(name, node)) continue;
    room = Math.min(
      room,
      (amountNamed(allocatable.others, name) - amountNamed(requested.others, name)) / amount,
    );
  }
  return Math.max(0, Math.floor(room));
}
