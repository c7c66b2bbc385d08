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
    const allocated = new Map<string, readonly string[]>();
    const recordAllocation = ({ metadata }: Node, cidrs: readonly string[]): void => {
      const before = allocated.get(metadata.uid) ?? [];
      if (cidrs.length === 0 || before.join() === cidrs.join()) return;
      for (const pool of pools) for (const cidr of before) pool.release(cidr);
      for (const pool of pools) for (const cidr of cidrs) pool.occupy(cidr);
      allocated.set(metadata.uid, cidrs);
    };
    const informer = informers.get(nodeResource);
    const onNode = (node: Node): void => {
      recordAllocation(node, cidrsOf(node));
      if (cidrsOf(node).length === 0) queue.add(keyOf(node));
    };
    informer.addHandler({
      added: onNode,
      updated: (_before, node) => onNode(node),
      deleted: ({ metadata }) => {
        for (const pool of pools) for (const cidr of allocated.get(metadata.uid) ?? []) pool.release(cidr);
        allocated.delete(metadata.uid);
      },
    });
    const resource = client.resource(nodeResource);
    return async (key) => {
      const node = informer.lister.get(key);
      if (node === undefined || cidrsOf(node).length > 0) return;
      const previous = node.metadata.annotations?.[previousPodCidrAnnotation];
      // An earlier choice for this node stays reserved, because the outcome of its write may be unknown.
      // It is reused unless another node has appeared with those addresses.
      const earlier = allocated.get(node.metadata.uid) ?? [];
      const chosen = pools.map(
        (pool) => earlier.find((cidr) => pool.isExclusive(cidr)) ?? pool.findFree(previous),
      );
      const podCIDRs = chosen.filter((cidr) => cidr !== undefined);
      if (podCIDRs.length < pools.length) {
        const message = `Node ${key} status is now: CIDRNotAvailable`;
        recorder.record(node, 'Normal', 'CIDRNotAvailable', message);
        return queue.addAfter(key, retryMillis);
      }
      const { name, uid, resourceVersion } = node.metadata;
      recordAllocation(node, [...new Set([...earlier, ...podCIDRs])]);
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
