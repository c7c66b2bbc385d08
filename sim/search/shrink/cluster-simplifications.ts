/** Simplifications of the hosts of a cluster. A result that lacks a host that a step names is invalid, and is skipped. */

import type { RawScenario } from '../../scenario/raw-scenario.ts';
import type { Simplification } from './simplifications.ts';

export const clusterSimplifications: readonly Simplification[] = [singleServer, withoutLastAgent];

function singleServer(scenario: RawScenario): RawScenario | undefined {
  const { servers = 1 } = scenario.cluster;
  return servers === 1 ? undefined : { ...scenario, cluster: { ...scenario.cluster, servers: 1 } };
}

function withoutLastAgent(scenario: RawScenario): RawScenario | undefined {
  const { agents = 0 } = scenario.cluster;
  if (typeof agents === 'number')
    return agents <= 1 ? undefined : { ...scenario, cluster: { ...scenario.cluster, agents: agents - 1 } };
  const { count = 1, ...last } = agents.at(-1) ?? {};
  const groups = [...agents.slice(0, -1), ...(count > 1 ? [{ count: count - 1, ...last }] : [])];
  return groups.length === 0 ? undefined : { ...scenario, cluster: { ...scenario.cluster, agents: groups } };
}
