import { expect, it } from 'vitest';

import type { Node } from '../../../src/api/types/node.ts';
import { EvictionLimiter } from '../../../src/controllers/nodes/eviction-limiter.ts';
import { node } from '../builders.ts';

/** Returns the nodes of a zone. The first `down` of them are not ready. */
function zone(name: string, count: number, down: number): readonly Node[] {
  return Array.from({ length: count }, (_, index) => {
    const base = node(`${name}${index}`, index < down ? 'Unknown' : 'True');
    const labels = { 'topology.kubernetes.io/zone': name };
    return { ...base, metadata: { ...base.metadata, labels } };
  });
}

/** Returns how many nodes are evicted within the given time, checking every five seconds. */
function evicted(nodes: readonly Node[], seconds: number): number {
  const limiter = new EvictionLimiter({ usual: 0.1, secondary: 0.01 });
  let current = nodes;
  for (let second = 0; second <= seconds; second += 5) {
    const chosen = limiter.selectNodesToEvict(current, new Set(), second * 1000);
    const taints = [{ key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' as const }];
    current = current.map((each) => ({ ...each, spec: chosen.has(each.metadata.name) ? { taints } : {} }));
  }
  return current.filter(({ spec }) => spec.taints !== undefined).length;
}

it.each<readonly [string, readonly Node[], seconds: number, evicted: number]>([
  ['one node every ten seconds', zone('a', 10, 4), 25, 3],
  ['independently in each zone', [...zone('a', 10, 2), ...zone('b', 10, 2)], 5, 2],
  [
    'at the normal rate for two of three nodes, which is too few for a partial disruption',
    zone('a', 3, 2),
    10,
    2,
  ],
  ['none if more than half of a small zone is down', zone('a', 10, 6), 600, 0],
  ['one node every hundred seconds if more than half of a large zone is down', zone('a', 60, 40), 210, 3],
  ['at the normal rate when one of several zones is down', [...zone('a', 5, 5), ...zone('b', 5, 0)], 25, 3],
  [
    'none when all are down, because the controller is probably partitioned',
    [...zone('a', 5, 5), ...zone('b', 5, 5)],
    600,
    0,
  ],
])('evicts from unhealthy nodes: %s', (_what, nodes, seconds, count) => {
  expect(evicted(nodes, seconds)).toBe(count);
});

it('cancels evictions when all nodes are down', () => {
  const limiter = new EvictionLimiter({ usual: 1, secondary: 1 });
  const [first, second] = zone('a', 2, 1) as [Node, Node];
  expect(limiter.selectNodesToEvict([first, second], new Set(), 0)).toEqual(new Set(['a0']));
  expect(limiter.selectNodesToEvict([first, second], new Set(['a1']), 1)).toEqual(new Set());
});
