import { internal } from '../../api/meta/errors.ts';
import type { Node } from '../../api/types/node.ts';
import type { Address } from '../../platform/network.ts';

/** Which of a node's addresses is used: the first kind that it has. */
export const addressTypesDefault = ['InternalIP', 'Hostname', 'ExternalIP'] as const;

/** undefined: the node has not said it yet. */
export function knownKubeletAddress(
  { status }: Node,
  types: readonly string[] = addressTypesDefault,
): Address | undefined {
  const port = status?.daemonEndpoints?.kubeletEndpoint?.Port ?? 0;
  if (port === 0) return undefined;
  for (const wanted of types) {
    const found = status?.addresses?.find(({ type }) => type === wanted);
    if (found !== undefined) return { host: found.address, port };
  }
  return undefined;
}

/** @throws ApiError InternalError when the node has not said it yet */
export function kubeletAddress(node: Node, types?: readonly string[]): Address {
  const address = knownKubeletAddress(node, types);
  if (address === undefined) throw internal(`node "${node.metadata.name}" has no kubelet address yet`);
  return address;
}
