import type { Report } from '../cluster/input/schema.ts';
import type { RawScenario } from './raw-scenario.ts';
import type { ScenarioCluster } from './scenario.ts';

/** Reports `join` steps whose host does not exist or is already a part of the cluster. */
export function validateJoins(
  { timeline = [], workload }: RawScenario,
  { servers, spares, agents, nodes }: ScenarioCluster,
  report: Report,
): void {
  const waiting = new Set([
    ...nodes.flatMap(({ joined }, i) => (joined === false ? [`agent-${i + 1}`] : [])),
    ...Array.from({ length: spares }, (_, i) => `server-${servers + i + 1}`),
  ]);
  const problemOf = (host: string): string | undefined => {
    if (agents === undefined) return 'requires API servers; set `servers: 3` and `agents: 0` in cluster';
    const isServer = host.startsWith('server-');
    if (isServer && workload?.membership !== undefined)
      return 'and the `membership` workload would compete for the spares; remove one';
    if (waiting.delete(host)) return undefined;
    const others = waiting.size === 0 ? '' : `use ${[...waiting].join(', ')}, or `;
    const remedy = isServer ? 'raise cluster.spares' : 'add a group with `joined: false` to cluster.agents';
    return `names ${host}, which is not a host that has yet to join; ${others}${remedy}`;
  };
  for (const [i, { join }] of timeline.entries()) {
    const problem = typeof join === 'string' ? problemOf(join) : undefined;
    if (problem !== undefined) report(['timeline', i, 'join'], ` ${problem}`);
  }
}
