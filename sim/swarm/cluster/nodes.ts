/** The nodes of a generated cluster, and what an operator does with them. */

import type { RandomStream } from '../../core/random-streams.ts';
import {
  inTurn,
  manifest,
  mergePatch,
  podWriters,
  referenceTo,
  type Actions,
  type Application,
  type ClusterShape,
  type Fields,
  type Manifest,
} from './application.ts';
import { count, sometimes, type Features } from './features.ts';
import { dedicatedTaint, diskLabel, hasTimedTolerations, quantityOf, sharedTaint } from './pod-template.ts';

export function generateShape(random: RandomStream, features: Features): ClusterShape {
  const names = (prefix: string, length: number): string[] =>
    Array.from({ length }, (_, i) => `${prefix}-${i + 1}`);
  const agents = names('agent', random.pick([2, 2, 3, 3, 3, 4, 4, 6]));
  return {
    // Most bugs above the store need only one server, and three cost about twice the CPU time.
    servers: names('server', random.chance(0.35) ? 3 : 1),
    agents,
    joiningAgent: features.has('join', 0.15) ? `agent-${agents.length + 1}` : undefined,
    zones: ['a', 'b', 'c'].slice(0, Math.min(agents.length, count(random, 1, 3))),
    scarceResource: random.pick(['cpu', 'cpu', 'memory', 'pods']),
  };
}

/** Returns one node group per agent. `demand` is what the initial pods request, in units. */
export function generateNodeGroups(
  random: RandomStream,
  features: Features,
  { agents, joiningAgent, zones, scarceResource }: ClusterShape,
  demand: number,
): readonly Fields[] {
  const headroom = features.has('full nodes', 0.4) ? random.between(0.8, 1.4) : 4;
  const units = Math.max(3, Math.ceil((demand * headroom) / agents.length));
  const taints = generateTaints(random, features);
  return [...agents, ...(joiningAgent === undefined ? [] : [joiningAgent])].map((name, i) => ({
    count: 1,
    ...(name === joiningAgent && { joined: false }),
    zone: zones[i % zones.length],
    ...((i === 0 || random.chance(0.5)) && { labels: { [diskLabel]: 'ssd' } }),
    ...(i > 0 && features.has('tainted nodes', 0.25) && sometimes(random, 0.4, { taints })),
    capacity: { cpu: '16', [scarceResource]: quantityOf(scarceResource, units) },
  }));
}

function generateTaints(random: RandomStream, features: Features): readonly Fields[] {
  // A pod that tolerates NoExecute for a time would be scheduled on the node and evicted again forever.
  const evicting = hasTimedTolerations(features) ? ['NoExecute', 'NoSchedule'] : ['NoExecute'];
  return (random.chance(0.6) ? evicting : ['NoSchedule']).map((effect) => ({ key: dedicatedTaint, effect }));
}

export function nodeOperations(
  random: RandomStream,
  features: Features,
  { agents }: ClusterShape,
): Application {
  const pickNode = (): Manifest => manifest('v1 Node', { name: random.pick(agents) });
  // Some changes are permanent, so that the cluster must also converge with them.
  const reverted = (first: Fields, second: Fields): Actions => [
    [0, first],
    ...(random.chance(0.8) ? [[random.between(500, 6000), second] as const] : []),
  ];
  return {
    objects: [],
    writers: [['taint-eviction', 'pods'], ['node-lifecycle', 'nodes'], ['kubelet', 'nodes'], ...podWriters],
    operations: {
      drain: () => {
        const agent = random.pick(agents);
        return reverted({ drain: agent }, { uncordon: agent });
      },
      'drain two nodes': () => [
        ...inTurn(random, { drain: agents[0] }, { drain: agents[1] }),
        [random.between(3000, 6000), { uncordon: agents.slice(0, 2) }],
      ],
      taint: () => {
        const node = pickNode();
        const setTaints = (taints: readonly Fields[]): Fields => mergePatch(node, { spec: { taints } });
        const others = random.chance(0.3) ? [{ key: sharedTaint, effect: 'NoExecute' }] : [];
        return reverted(setTaints([...generateTaints(random, features), ...others]), setTaints(others));
      },
      'relabel a node': () => {
        const node = pickNode();
        const label = (value: string | null): Fields =>
          mergePatch(node, { metadata: { labels: { [diskLabel]: value } } });
        return random.chance(0.5) ? reverted(label(null), label('ssd')) : reverted(label('ssd'), label(null));
      },
      'renew certificates': () => [[0, { renew: random.pick(agents) }]],
      'delete a node': () => [[0, { delete: referenceTo(pickNode()) }]],
    },
  };
}
