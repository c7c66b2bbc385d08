/**
 * A node pool: its settings, its machines, and the addresses that they use.
 *
 * Invariants:
 * - A machine holds its stock and its addresses from when it is ordered until it is removed.
 * - Pools with the same range share its addresses. A node takes one for itself and one for each pod, but at least
 *   `addressesPerNode`.
 */

import type { PodNetwork } from '../../../src/kubelet/runtime/pod-network.ts';
import { RuntimeError } from '../../../src/kubelet/runtime/runtime.ts';
import type { NodeTemplate } from '../node-groups.ts';
import { unnamedDefaults } from './settings.ts';

export const poolLabel = 'drydock.dev/pool';

/** The settings that a step can change. */
export interface PoolLimits {
  readonly min: number;
  readonly max: number;
  /** The further machines that the provider can supply. */
  readonly stock: number;
  readonly bootMillis: number;
  /** How long a node must be unneeded before it is drained, if the scenario states it. */
  readonly idleMillis?: number;
}

export interface PoolSpec extends PoolLimits {
  readonly name: string;
  readonly template: NodeTemplate;
  /** The number of nodes at the start. */
  readonly count: number;
  readonly addresses: { readonly range: string; readonly size: number } | undefined;
  readonly addressesPerNode: number;
}

export interface Machine {
  readonly name: string;
  readonly orderedAtMillis: number;
  readonly bootsAtMillis: number;
  /** Set once its Node has existed. */
  hasRegistered: boolean;
  unneededSinceMillis: number | undefined;
  drainingSinceMillis: number | undefined;
  downSinceMillis: number | undefined;
  /** The UIDs of the pods that have an address. */
  readonly pods: Set<string>;
}

export class NodePool {
  readonly spec: PoolSpec;
  limits: PoolLimits;
  settings = unnamedDefaults;
  /** How long it was last avoided because a machine did not register, and until when. */
  backoff = { millis: 0, untilMillis: -Infinity };
  readonly machines = new Set<Machine>();
  /** When it last wanted a node that it could not have, and when a pod last got no address. */
  blockedAtMillis = -Infinity;
  refusedAtMillis = -Infinity;
  readonly totals = { ordered: 0, removed: 0 };
  readonly #all: readonly NodePool[];

  /** `all` are the pools of the cluster. */
  constructor(spec: PoolSpec, all: readonly NodePool[]) {
    this.spec = spec;
    this.limits = spec;
    this.#all = all;
    for (let i = 0; i < spec.count; i++) this.#add(-Infinity, -Infinity);
  }

  get usedAddresses(): number {
    let used = 0;
    for (const { spec, machines } of this.#all.filter(
      (one) => one.spec.addresses?.range === this.spec.addresses?.range,
    ))
      for (const { pods } of machines) used += Math.max(spec.addressesPerNode, 1 + pods.size);
    return used;
  }

  get #freeAddresses(): number {
    return this.spec.addresses === undefined ? Infinity : this.spec.addresses.size - this.usedAddresses;
  }

  get sizeMax(): number {
    return Math.min(this.limits.max, this.settings.sizeMax);
  }

  /** The nodes that it can add, by each limit. */
  get room(): Readonly<Record<'nodes' | 'stock' | 'addresses', number>> {
    return {
      nodes: this.sizeMax - this.machines.size,
      stock: this.limits.stock,
      addresses: Math.floor(this.#freeAddresses / this.spec.addressesPerNode),
    };
  }

  order(nowMillis: number): Machine {
    this.limits = { ...this.limits, stock: this.limits.stock - 1 };
    return this.#add(nowMillis, nowMillis + this.limits.bootMillis);
  }

  /** A broken machine does not return to the stock. */
  remove(machine: Machine): void {
    this.machines.delete(machine);
    this.totals.removed++;
    if (machine.downSinceMillis === undefined) this.limits = { ...this.limits, stock: this.limits.stock + 1 };
  }

  backOff(nowMillis: number): void {
    if (nowMillis < this.backoff.untilMillis) return;
    const { backoffMillis, backoffMillisMax } = this.settings;
    const millis = Math.min(backoffMillisMax, Math.max(backoffMillis, 2 * this.backoff.millis));
    this.backoff = { millis, untilMillis: nowMillis + millis };
  }

  /** Makes the network of the node `name` take its pods' addresses from the pool. */
  limitAddresses(network: PodNetwork, name: string, clock: { readonly now: number }): PodNetwork {
    const { pods = new Set<string>() } = [...this.machines].find((one) => one.name === name) ?? {};
    return {
      ...network,
      attach: async (uid, hostPorts) => {
        if (!pods.has(uid) && 1 + pods.size >= this.spec.addressesPerNode && this.#freeAddresses <= 0) {
          this.refusedAtMillis = clock.now;
          throw new RuntimeError('NoAddress', `no pod address is left in ${this.spec.addresses!.range}`);
        }
        pods.add(uid);
        return await network.attach(uid, hostPorts);
      },
      detach: (uid) => {
        pods.delete(uid);
        return network.detach(uid);
      },
    };
  }

  #add(orderedAtMillis: number, bootsAtMillis: number): Machine {
    const name = poolNodeName(this.spec.name, ++this.totals.ordered);
    const machine = {
      name,
      orderedAtMillis,
      bootsAtMillis,
      hasRegistered: false,
      unneededSinceMillis: undefined,
      drainingSinceMillis: undefined,
      downSinceMillis: undefined,
      pods: new Set<string>(),
    };
    this.machines.add(machine);
    return machine;
  }
}

export function poolNodeName(pool: string, number: number): string {
  return `${pool}-${number}`;
}
