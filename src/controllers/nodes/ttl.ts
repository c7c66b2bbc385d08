import { keyOf } from '../../client/informer.ts';
import { nodes as nodeResource } from '../../client/resources.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';

const annotation = 'node.alpha.kubernetes.io/ttl';

/** The TTL for each range of cluster sizes. The ranges overlap, so that one node cannot make the TTL flap. */
const sizes: readonly { readonly min: number; readonly max: number; readonly seconds: number }[] = [
  { min: 0, max: 100, seconds: 0 },
  { min: 90, max: 500, seconds: 15 },
  { min: 450, max: 1000, seconds: 30 },
  { min: 900, max: 2000, seconds: 60 },
  { min: 1800, max: Infinity, seconds: 300 },
];

/**
 * Annotates nodes with the time for which kubelets may cache ConfigMaps and Secrets. It grows with the
 * cluster.
 */
export const ttl: Controller = reconcilingController('ttl-controller', 5, ({ client, informers }, queue) => {
  const informer = informers.get(nodeResource);
  const nodeNames = new Set<string>();
  let size = 0;
  const updateSize = (): void => {
    const next = nextSize(size, nodeNames.size);
    if (next === size) return;
    size = next;
    for (const name of nodeNames) queue.add(name);
  };
  informer.addHandler({
    added(node) {
      nodeNames.add(keyOf(node));
      updateSize();
      queue.add(keyOf(node));
    },
    updated: (_before, node) => queue.add(keyOf(node)),
    deleted(node) {
      nodeNames.delete(keyOf(node));
      updateSize();
    },
  });
  return async (name) => {
    const node = informer.lister.get(name);
    const value = String(sizes[size]!.seconds);
    if (node === undefined || node.metadata.annotations?.[annotation] === value) return;
    const metadata = { uid: node.metadata.uid, annotations: { [annotation]: value } };
    try {
      await client.resource(nodeResource).patch(name, { metadata }, { type: 'merge' });
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  };
});

/** Returns the index in `sizes` for the new node count, starting from the current index. */
export function nextSize(size: number, nodeCount: number): number {
  let next = size;
  while (nodeCount > sizes[next]!.max) next++;
  while (nodeCount < sizes[next]!.min) next--;
  return next;
}
