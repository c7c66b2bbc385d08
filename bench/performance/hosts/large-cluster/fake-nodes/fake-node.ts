import { fakeHeartbeat } from '../../../../../sim/cluster/containers/fake-status.ts';
import { RandomStream } from '../../../../../sim/engine/core/random-streams.ts';
import { FakeKubelet } from '../../../../../sim/test-control-plane/fake-kubelet.ts';
import { isNodeReady } from '../../../../../src/api/nodes/node-state.ts';
import { isPodReady, isPodTerminating } from '../../../../../src/api/pods/state.ts';
import type { NewObject } from '../../../../../src/api/types/meta.ts';
import type { Node } from '../../../../../src/api/types/node.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import type { ApiClient } from '../../../../../src/client/api-client.ts';
import { keyOf } from '../../../../../src/client/informer.ts';
import { nodes, pods, serviceAccounts } from '../../../../../src/client/resources.ts';
import { createInformer } from '../../../../../src/client/shared-informer.ts';
import { WorkQueue } from '../../../../../src/client/work-queue.ts';
import { runWorkers } from '../../../../../src/controllers/reconcile-loop.ts';
import { defaultKubeletTiming as timing } from '../../../../../src/kubelet/kubelet-options.ts';
import { NodeLease } from '../../../../../src/kubelet/node/lease.ts';
import type { Platform } from '../../../../../src/platform/platform.ts';
import { create } from '../workloads.ts';
import { nodeReports } from './reports.ts';

const models = { behaviours: [], random: new RandomStream('containers'), originMillis: 0 };
/** The queue's key for the node's own status. The other keys are those of pods. */
const nodeKey = 'node';

/**
 * Registers a node, and then sends a kubelet's requests until the process exits. `client` has the node's credentials
 * and its own connection. The node renews its Lease, reports its status, and watches its Node and its pods. Each pod
 * gets a token and is ready at once.
 */
export async function startFakeNode(
  platform: Platform,
  client: ApiClient,
  node: NewObject<Node>,
  address: string,
): Promise<void> {
  const { hostname, clock, logger } = platform;
  const addresses = [{ type: 'InternalIP' as const, address }];
  const registered = { ...node, spec: {}, status: { ...node.status, addresses } };
  await create(client, nodes, registered);
  const queue = new WorkQueue(clock, {
    baseDelayMillis: timing.podStatusRetryMillis,
    maxDelayMillis: timing.podStatusRetryMaxMillis,
  });
  const own = {
    nodes: createInformer(client, platform, nodes, { fieldSelector: `metadata.name=${hostname}` }),
    pods: createInformer(client, platform, pods, { fieldSelector: `spec.nodeName=${hostname}` }),
  };
  const prepare = (pod: Pod) => requestToken(client, pod);
  const kubelet = new FakeKubelet({ clock, client, models, ...own, prepare }, queue);
  own.nodes.addHandler({
    updated(before, after) {
      if (!isNodeReady(before) || isNodeReady(after)) return;
      console.log(nodeReports.nodeUnready);
      queue.add(nodeKey);
    },
  });
  own.pods.addHandler({
    updated(before, after) {
      if (!isEvicted(before) && isEvicted(after)) console.log(nodeReports.podEvicted);
      if (!isPodReady(before) || isPodReady(after) || isPodTerminating(after)) return;
      console.log(nodeReports.podUnready);
      kubelet.restoreStatus(keyOf(after));
    },
  });
  const sync = async (key: string): Promise<void> => {
    if (key === nodeKey) {
      const patch = { status: { conditions: [fakeHeartbeat(clock.wallMillis())] } };
      await client.resource(nodes).patch(hostname, patch, { type: 'strategic', subresource: 'status' });
      queue.addAfter(nodeKey, timing.statusReportMillis);
    } else if (own.nodes.lister.get(hostname)?.spec.podCIDR !== undefined) {
      // The update that gives the node its CIDR enqueues the pods that were skipped.
      await kubelet.sync(key);
    }
  };
  queue.addAfter(nodeKey, platform.random.integer(timing.statusReportMillis));
  const { signal } = new AbortController();
  const lease = new NodeLease(platform, { client, nodeName: hostname, timing });
  const worker = runWorkers(queue, 1, sync, { platform, logger, controller: 'fake-kubelet' }, signal);
  void Promise.all([lease.run(signal), own.nodes.run(signal), own.pods.run(signal), worker]);
}

function requestToken(client: ApiClient, { metadata: { name, namespace = '', uid } }: Pod): Promise<unknown> {
  const spec = { boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name, uid } };
  const body = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec };
  return client.resource(serviceAccounts).subresource('POST', 'default', 'token', { namespace, body });
}

function isEvicted({ status }: Pod): boolean {
  return status?.conditions?.some(({ type }) => type === 'DisruptionTarget') === true;
}
