import { internal } from '../../api/meta/errors.ts';
import type { Node } from '../../api/types/node.ts';
import type { Address } from '../../platform/network.ts';

/** The node address types in order of preference. */
export const addressTypesDefault = ['InternalIP', 'Hostname', 'ExternalIP'] as const;

/** Returns undefined if the node has not reported its address and port yet. */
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

/** Throws ApiError InternalError if the node has not reported its address and port yet. */
export function kubeletAddress(node: Node, types?: readonly string[]): Address {
  const address = knownKubeletAddress(node, types);
  if (address === undefined) throw internal(`node "${node.metadata.name}" has no kubelet address yet`);
  return address;
}
