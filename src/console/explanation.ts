import type { Pod } from '../api/types/pod.ts';
import { element, table, type Child } from '../page/element.ts';
import type { Platform } from '../platform/platform.ts';
import { defaultPolicy } from '../scheduler/policies/registry.ts';
import { dryRunSchedule } from '../scheduler/driver/dry-run.ts';
import type { Cluster } from './cluster.ts';

/** Timeout for loading the scheduler's inputs. It is normally reached only if the token may not list them. */
const timeoutMillis = 8000;
const namesMax = 3;

/**
 * Explains why a pod is unscheduled, with a dry run of the default policy on the page's view of the cluster.
 * Rejects with ApiError or NetworkError.
 */
export async function explainScheduling(
  platform: Platform,
  { client, nodes, pods }: Cluster,
  pod: Pod,
): Promise<readonly Child[]> {
  const timeout = new AbortController();
  const timer = platform.clock.setTimer(timeoutMillis, () => timeout.abort());
  const options = { known: { nodes, pods }, signal: timeout.signal };
  const { node, nodeCount, rejected } = await dryRunSchedule(platform, client, pod, defaultPolicy, options);
  timer.cancel();
  if (node !== null)
    return [element('p', {}, `The pod now fits on ${node}. The scheduler will retry it after its backoff.`)];
  return [
    element(
      'p',
      {},
      nodeCount === 1
        ? 'The pod does not fit on the only node.'
        : `The pod fits on none of the ${nodeCount} nodes.`,
    ),
    table(
      'reasons',
      ['Nodes', 'Reason', 'Names'],
      rejected.map(({ nodeCount: count, reasons, nodes: names, plugin }) => [
        `${count}`,
        element('span', { title: plugin }, reasons.join(', ')),
        `${names.slice(0, namesMax).join(', ')}${count > namesMax ? ', …' : ''}`,
      ]),
    ),
  ];
}
