/** Reads what a plan needs to know about a Node. */

import { zoneOf } from '../../sim/cluster/node-groups.ts';
import type { Node, Taint } from '../../src/api/types/node.ts';
import { sum } from '../../src/base/lists.ts';
import { suggestion } from '../../src/base/nearest.ts';
import { usageError } from '../../src/host/options.ts';
import { poolLabels } from '../scheduling/replay/node-pools.ts';

export const instanceTypeLabels = ['node.kubernetes.io/instance-type', 'beta.kubernetes.io/instance-type'];
/** On a new node, names the node of the dump whose CSINode applies to it. */
export const volumeLimitsAnnotation = 'drydock.dev/volume-limits-of';
const controlPlaneLabels = ['control-plane', 'controlplane', 'master', 'etcd'].map(
  (role) => `node-role.kubernetes.io/${role}`,
);
const virtualLabels = [
  'type=virtual-kubelet',
  'eks.amazonaws.com/compute-type=fargate',
  'liqo.io/type=virtual-node',
];

export function nameOf({ metadata }: Node): string {
  return metadata.name;
}

export { zoneOf };

export function instanceTypeOf(node: Node): string | undefined {
  return firstLabel(node, instanceTypeLabels);
}

export function priceOf(node: Node): number | undefined {
  const price = Number.parseFloat(firstLabel(node, [poolLabels.price]) ?? '');
  return price >= 0 ? price : undefined;
}

/** Returns NaN if a node has no price. */
export function costOf(nodes: readonly Node[]): number {
  return Number(sum(nodes.map((node) => priceOf(node) ?? Number.NaN)).toPrecision(12));
}

export function csiNodeNameOf({ metadata }: Node): string {
  return metadata.annotations?.[volumeLimitsAnnotation] ?? metadata.name;
}

export function isControlPlane(node: Node): boolean {
  return firstLabel(node, controlPlaneLabels) !== undefined;
}

/** Reports whether the node stands for a service that runs pods, so that its capacity is not that of a machine. */
export function isVirtual(node: Node): boolean {
  const hasTaint = node.spec.taints?.some(({ key }) => key === 'virtual-kubelet.io/provider');
  return hasTaint || virtualLabels.some((term) => matchesTerm(node, term));
}

/** A node without a Ready condition, as in a dump that was written by hand, counts as ready. */
export function isNotReady({ status }: Node): boolean {
  return status?.conditions?.some((each) => each.type === 'Ready' && each.status !== 'True') === true;
}

/** A network plugin that takes addresses from the node's range can start no more pods than it has. */
export function withAddressLimit(node: Node): Node {
  const [, bits] = /^[\d.]+\/(\d+)$/.exec(node.spec.podCIDR ?? '') ?? [];
  // The range also has the addresses of the network, the gateway and broadcasts.
  const pods = Math.max(0, 2 ** (32 - Number(bits)) - 3);
  const { allocatable = {} } = node.status ?? {};
  if (!(pods < Number(allocatable['pods']))) return node;
  return { ...node, status: { ...node.status, allocatable: { ...allocatable, pods: `${pods}` } } };
}

export function withTaint(node: Node, taint: Taint): Node {
  return { ...node, spec: { ...node.spec, taints: [...(node.spec.taints ?? []), taint] } };
}

/** Returns the nodes that match any of the comma-separated terms. @throws UserError if a term matches none */
export function selectNodes(flag: string, text: string, nodes: readonly Node[]): readonly Node[] {
  const selected = text.split(',').flatMap((term) => {
    const matching = nodes.filter((node) => matchesTerm(node, term));
    if (matching.length > 0) return matching;
    throw usageError(
      `invalid ${flag} ${JSON.stringify(term)}: no node matches; expected a node name, PREFIX* or LABEL=VALUE${suggestion(term, nodes.map(nameOf))}`,
    );
  });
  return [...new Set(selected)];
}

export function matchesTerm(node: Node, term: string): boolean {
  const [key = '', value] = term.split('=');
  if (value !== undefined) return firstLabel(node, [key]) === value;
  return term.endsWith('*') ? nameOf(node).startsWith(term.slice(0, -1)) : nameOf(node) === term;
}

function firstLabel({ metadata: { labels = {} } }: Node, keys: readonly string[]): string | undefined {
  return keys.map((key) => labels[key]).find((value) => value !== undefined);
}
