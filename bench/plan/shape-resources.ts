/** Gives a new node the limits and the reservation that its shape does not state. */

import type { Node } from '../../src/api/types/node.ts';
import { listedAmounts, type CpuAndMemory } from '../../src/scheduler/state/amounts.ts';
import { nameOf } from './nodes.ts';

/** Keeps the reservation of a large node from filling a small one. */
const reservedShareMax = 0.25;
const mebibyte = 2 ** 20;

/** These values depend on the size of a node, so they come from the peer that is closest in size to the shape `text`. */
export function inheritResources(
  node: Node,
  peers: readonly Node[],
  text: string,
  warn: (line: string) => void,
): {
  readonly status: NonNullable<Node['status']>;
  readonly inherited: readonly string[];
  readonly source: Node;
} {
  const [cores, gib] = text.split(/[cg]/);
  const capacity = { cpu: cores!, memory: `${gib}Gi` };
  const size = listedAmounts(capacity);
  const distance = (peer: Node): number =>
    Math.abs(Math.log(capacityOf(peer).milliCpu / size.milliCpu)) +
    Math.abs(Math.log(capacityOf(peer).memoryBytes / size.memoryBytes));
  const source = peers.reduce((best, peer) => (distance(peer) < distance(best) ? peer : best));
  const limits = Object.entries(source.status?.allocatable ?? {}).filter(
    ([name]) => ['ephemeral-storage', 'pods'].includes(name) && !text.includes(`${name}=`),
  );
  const allocatable = { ...node.status?.allocatable, ...Object.fromEntries(limits) };
  const values = limits.map(([name, amount]) => `${name}=${amount}`);
  const inherited = values.length > 0 ? [`resources=${values.join(':')} from ${nameOf(source)}`] : [];
  if (!text.includes('pods=') && size.milliCpu < capacityOf(source).milliCpu)
    warn(
      `shape ${text.split(',')[0]} inherits the limit of ${allocatable['pods']} pods from the larger node ${nameOf(source)}, but on EKS and some other platforms, a smaller node holds fewer: set its limit with resources=pods=N`,
    );
  if (!text.includes(',reserved=')) {
    const milliCpu = reservedOn(source, 'milliCpu', size);
    const memoryMib = Math.floor(reservedOn(source, 'memoryBytes', size) / mebibyte);
    allocatable['cpu'] = `${size.milliCpu - milliCpu}m`;
    allocatable['memory'] = `${size.memoryBytes / mebibyte - memoryMib}Mi`;
    if (milliCpu + memoryMib > 0)
      inherited.push(`reserved=cpu=${milliCpu}m:memory=${memoryMib}Mi from ${nameOf(source)}`);
    else
      warn(
        'pods can use all resources of a shape, unless it reserves some for the system, as in 8c32g,reserved=cpu=100m:memory=2Gi',
      );
  }
  return { status: { capacity: { ...allocatable, ...capacity }, allocatable }, inherited, source };
}

function capacityOf({ status }: Node): CpuAndMemory {
  return listedAmounts({ ...status?.allocatable, ...status?.capacity });
}

function reservedOn(source: Node, resource: keyof CpuAndMemory, size: CpuAndMemory): number {
  const capacity = capacityOf(source)[resource];
  const reserved = capacity - listedAmounts(source.status?.allocatable ?? {})[resource];
  if (reserved <= 0) return 0;
  return Math.round(Math.min(reserved, size[resource] * Math.max(reservedShareMax, reserved / capacity)));
}
