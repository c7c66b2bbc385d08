/** The nodes of a generated cluster, and what an operator does with them. */

import type { RandomStream } from '../../engine/core/random-streams.ts';
import {
  inTurn,
  manifest,
  mergePatch,
  operation,
  podWriters,
  referenceTo,
  reverted,
  type Application,
  type ClusterShape,
  type Fields,
  type Manifest,
} from './application.ts';
import { count, sometimes, type Features } from './features.ts';
import { evictionWriters, hasServerFaults } from './faults.ts';
import { hasGpus } from './gangs.ts';
import {
  dedicatedTaint,
  diskLabel,
  hasFullNodes,
  maintenanceTaint,
  quantityOf,
  sharedTaint,
} from './pod-template.ts';

export function generateShape(random: RandomStream, features: Features): ClusterShape {
  const names = (prefix: string, length: number): string[] =>
    Array.from({ length }, (_, i) => `${prefix}-${i + 1}`);
  const agents = names('agent', random.pick([2, 2, 3, 3, 3, 3, 4, 5]));
  // Three servers cost about twice the CPU time, and differ from one mainly when a server fails.
  const servers = names('server', random.chance(hasServerFaults(features) ? 0.4 : 0.05) ? 3 : 1);
  return {
    servers,
    agents,
    joiningAgent: features.has('join', 0.15) ? `agent-${agents.length + 1}` : undefined,
    joiningServer: features.has('server join', 0.05) ? `server-${servers.length + 1}` : undefined,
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
  const headroom = hasFullNodes(features) ? random.between(0.9, 1.4) : 4;
  const units = Math.max(3, Math.ceil((demand * headroom) / agents.length));
  const taints = [{ key: dedicatedTaint, effect: random.pick(['NoSchedule', 'NoExecute']) }];
  return [...agents, ...(joiningAgent === undefined ? [] : [joiningAgent])].map((name, i) => ({
    count: 1,
    ...(name === joiningAgent && { joined: false }),
    zone: zones[i % zones.length],
    labels: {
      ...((i === 0 || random.chance(0.5)) && { [diskLabel]: 'ssd' }),
      ...(hasGpus(features) && { 'nvidia.com/gpu.product': i < 2 ? 'V100' : 'T4' }),
    },
    ...(i > 0 && features.has('tainted nodes', 0.25) && sometimes(random, 0.4, { taints })),
    capacity: {
      cpu: '16',
      [scarceResource]: quantityOf(scarceResource, units),
      ...(hasGpus(features) && { 'nvidia.com/gpu': '2' }),
    },
  }));
}

export function nodeOperations(random: RandomStream, { agents }: ClusterShape): Application {
  const pickNode = (): Manifest => manifest('v1 Node', { name: random.pick(agents) });
  const taint = (key: string, effects: readonly string[], millisMax: number) => () => {
    const node = pickNode();
    const setTaints = (taints: readonly Fields[]): Fields => mergePatch(node, { spec: { taints } });
    const others = random.chance(0.5) ? [{ key: sharedTaint, effect: 'NoExecute' }] : [];
    const added = effects.map((effect) => ({ key, effect }));
    return reverted(random, setTaints([...added, ...others]), setTaints(others), millisMax);
  };
  const onAgent = (action: string, inverse: string) => () => {
    const agent = random.pick(agents);
    return reverted(random, { [action]: agent }, { [inverse]: agent });
  };
  return {
    objects: [],
    writers: [['kubelet', 'nodes'], ...podWriters],
    settleMillis: 1500,
    // Operations that move all pods of a node have a low weight, because they cost the most CPU time.
    operations: {
      cordon: operation(1.5, onAgent('cordon', 'uncordon')),
      drain: operation(2, onAgent('drain', 'uncordon')),
      'drain two nodes': operation(0.4, () => [
        ...inTurn(random, { drain: agents[0] }, { drain: agents[1] }),
        [random.between(3000, 6000), { uncordon: agents.slice(0, 2) }],
      ]),
      'taint against new pods': operation(3, taint(dedicatedTaint, ['NoSchedule'], 4000)),
      'taint against all pods': operation(0.7, taint(dedicatedTaint, ['NoExecute'], 4000), evictionWriters),
      // Without NoSchedule, a pod with a timed toleration would return to the node and be evicted again forever.
      'taint that pods tolerate for a time': operation(
        3,
        taint(maintenanceTaint, ['NoExecute', 'NoSchedule'], 3000),
        evictionWriters,
      ),
      'relabel a node': operation(2, () => {
        const node = pickNode();
        const label = (value: string | null): Fields =>
          mergePatch(node, { metadata: { labels: { [diskLabel]: value } } });
        return random.chance(0.5)
          ? reverted(random, label(null), label('ssd'))
          : reverted(random, label('ssd'), label(null));
      }),
      'renew certificates': operation(0.6, () => [[0, { renew: random.pick(agents) }]]),
      'expire certificates': operation(0.4, () => [[0, { 'expire-certificates': random.pick(agents) }]]),
      'change an address': operation(0.4, () => [[0, { 'change-address': random.pick(agents) }]]),
      'delete a node': operation(1, () => {
        const node = pickNode();
        return inTurn(random, { delete: referenceTo(node) }, { restart: node.metadata.name });
      }),
    },
  };
}
