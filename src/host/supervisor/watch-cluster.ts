import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { keyOf } from '../../client/informer.ts';
import * as resources from '../../client/resources.ts';
import { createInformer } from '../../client/shared-informer.ts';
import type { Platform } from '../../platform/platform.ts';

/** Calls `print` with one line for each state change of a node or pod, until `signal` aborts. */
export async function watchCluster(
  platform: Platform,
  client: ApiClient,
  signal: AbortSignal,
  print: (line: string) => void,
): Promise<void> {
  const nodes = createInformer(client, platform, resources.nodes);
  const pods = createInformer(client, platform, resources.pods);
  nodes.addHandler({
    updated: (before, after) =>
      printChange(`node ${after.metadata.name}`, nodeState(before), nodeState(after)),
  });
  pods.addHandler({
    added: (pod) => {
      if (pods.synced) print(`pod ${keyOf(pod)}: created`);
    },
    updated: (before, after) => printChange(`pod ${keyOf(after)}`, podState(before), podState(after)),
    deleted: (pod) => print(`pod ${keyOf(pod)}: deleted`),
  });
  await Promise.all([nodes.run(signal), pods.run(signal)]);

  function printChange(what: string, before: string, after: string): void {
    if (before !== after) print(`${what}: ${after}`);
  }
}

function nodeState(node: Node): string {
  const ready = node.status?.conditions?.find((condition) => condition.type === 'Ready')?.status;
  return ready === 'True' ? 'Ready' : 'NotReady';
}

function podState(pod: Pod): string {
  const where = pod.spec.nodeName === undefined ? '(not scheduled)' : `on ${pod.spec.nodeName}`;
  const phase =
    pod.metadata.deletionTimestamp === undefined ? (pod.status?.phase ?? 'Pending') : 'Terminating';
  return `${phase} ${where}`;
}
