import { previousPodCidrAnnotation } from './node-ownership.ts';
import type { Node } from '../../api/types/node.ts';
import { isApiError } from '../../api/meta/status.ts';
import { keyOf } from '../../client/informer.ts';
import { nodes as nodeResource } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { CidrPool } from './cidr-pool.ts';

/** One worker, so that each allocation sees all earlier ones. */
const workers = 1;
/** Retry interval when the pool is exhausted. Deleting a node frees its blocks. */
const retryMillis = 30_000;

/** Allocates a pod CIDR of each IP family to every node that has none. */
export const nodeIpam: Controller = reconcilingController(
  'node-ipam-controller',
  workers,
  ({ client, informers, recorder, clusterCidrs = [] }, queue) => {
    if (clusterCidrs.length === 0) return async () => {};
    const pools = clusterCidrs.map((cidr) => new CidrPool(cidr));
    /**
     * Allocated CIDRs by node uid. The map is complete from the start, because informers list after
     * leadership begins and the previous leader is fenced.
     */
    const taken = new Map<string, readonly string[]>();
    const settle = ({ metadata }: Node, cidrs: readonly string[]): void => {
      const before = taken.get(metadata.uid) ?? [];
      if (cidrs.length === 0 || before.join() === cidrs.join()) return;
      for (const pool of pools) for (const cidr of before) pool.release(cidr);
      for (const pool of pools) for (const cidr of cidrs) pool.take(cidr);
      taken.set(metadata.uid, cidrs);
    };
    const informer = informers.get(nodeResource);
    const see = (node: Node): void => {
      settle(node, cidrsOf(node));
      if (cidrsOf(node).length === 0) queue.add(keyOf(node));
    };
    informer.addHandler({
      added: see,
      updated: (_before, node) => see(node),
      deleted: ({ metadata }) => {
        for (const pool of pools) for (const cidr of taken.get(metadata.uid) ?? []) pool.release(cidr);
        taken.delete(metadata.uid);
      },
    });
    const resource = client.resource(nodeResource);
    return async (key) => {
      const node = informer.lister.get(key);
      if (node === undefined || cidrsOf(node).length > 0) return;
      const previous = node.metadata.annotations?.[previousPodCidrAnnotation];
      // Reuse an earlier choice for this node, because the outcome of its write may be unknown.
      const chosen = taken.get(node.metadata.uid) ?? pools.map((pool) => pool.choose(previous));
      const podCIDRs = chosen.filter((cidr) => cidr !== undefined);
      if (podCIDRs.length < pools.length) {
        const message = `Node ${key} status is now: CIDRNotAvailable`;
        recorder.record(node, 'Normal', 'CIDRNotAvailable', message);
        return queue.addAfter(key, retryMillis);
      }
      const { name, uid, resourceVersion } = node.metadata;
      settle(node, podCIDRs);
      const patch = { metadata: { uid, resourceVersion }, spec: { podCIDR: podCIDRs[0], podCIDRs } };
      try {
        await resource.patch(name, patch, { type: 'merge' });
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
      }
    };
  },
  'node-controller',
);

function cidrsOf({ spec }: Node): readonly string[] {
  return spec.podCIDRs ?? (spec.podCIDR === undefined ? [] : [spec.podCIDR]);
}
