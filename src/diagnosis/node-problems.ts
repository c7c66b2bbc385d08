import { isNodeReady, isNodeSuspect, suspectConditionType } from '../api/nodes/node-state.ts';
import type { Node } from '../api/types/node.ts';

interface NodeProblem {
  /** `lacking` is a warning. */
  readonly verdict: 'lacking' | 'failed';
  readonly found: string;
  readonly remedy: string;
}

/** The Node conditions that are True while something is wrong. */
const badConditions = new Map<string, Omit<NodeProblem, 'found'>>([
  ['ClusterDNSUnavailable', { verdict: 'failed', remedy: 'remove that cause; the agent retries by itself' }],
  ['NetworkUnavailable', { verdict: 'failed', remedy: "see the log of the node's network plugin" }],
  [suspectConditionType, { verdict: 'lacking', remedy: "check that host's power, network, load and agent" }],
  [
    'DiskPressure',
    {
      verdict: 'lacking',
      remedy: 'stop the workload that is named above, if any, or free disk space on that host',
    },
  ],
  ['MemoryPressure', { verdict: 'lacking', remedy: 'add memory to that host, or move pods away' }],
  [
    'PIDPressure',
    {
      verdict: 'lacking',
      remedy: 'stop the workload that is named above, if any, or other processes on that host',
    },
  ],
]);

/** Returns the problems that a node's conditions show. `isUnreached` says that a query of its kubelet has failed. */
export function findNodeProblems(node: Node, isUnreached = false): readonly NodeProblem[] {
  const conditions = node.status?.conditions ?? [];
  const ready = conditions.find(({ type }) => type === 'Ready');
  const problems = conditions.flatMap(({ type, status, reason, message }): readonly NodeProblem[] => {
    const bad = badConditions.get(type);
    // The conditions of a node that has stopped reporting are outdated.
    if (bad === undefined || status !== 'True' || ready?.status === 'Unknown') return [];
    // This is expected where an agent cannot provide DNS, as under `drydock up` without root.
    if (reason === 'ClusterDNSNotSupported') return [];
    return [{ found: `${type}: ${message ?? reason ?? status}`, ...bad }];
  });
  if (!isNodeReady(node)) {
    const suspicion = isNodeSuspect(node) ? ' It is also suspect.' : '';
    problems.push({
      verdict: 'lacking',
      found: `the node is not Ready${isUnreached ? ', and was not asked for its errors' : ''}: ${ready?.message ?? 'it has not reported its status'}${suspicion}`,
      remedy:
        "check that host's power and network; then run `drydock status`, `drydock check` and `drydock certs check` on it",
    });
  }
  return problems;
}
