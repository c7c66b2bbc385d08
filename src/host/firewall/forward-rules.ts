/** A model of a firewall's forward rules, just detailed enough to decide what happens to a new connection of a pod. */

import { hostPrefixOf, parseIpAddress, parseIpPrefix, prefixContains } from '../../linux/command-values.ts';
import type { IpAddress } from '../../linux/command-values.ts';

export interface Packet {
  readonly iifname: string;
  readonly oifname: string;
  readonly saddr: IpAddress;
  readonly daddr: IpAddress;
}

/** A rule with a condition that the model does not know, such as a port, is left out: it does not match most packets. */
export interface Rule {
  readonly conditions: readonly ((packet: Packet) => boolean)[];
  readonly verdict: 'accept' | 'drop' | 'return' | { readonly chain: string; readonly returns: boolean };
}

/** A base chain on the forward hook, with all chains of its table. */
export interface ForwardChain {
  /** The nftables family and table, or undefined for iptables-legacy. */
  readonly table: { readonly family: string; readonly name: string } | undefined;
  readonly name: string;
  readonly policy: 'accept' | 'drop';
  readonly chains: ReadonlyMap<string, readonly Rule[]>;
}

/** The kernel's limit on nested jumps. */
const depthMax = 16;

export function drops({ name, policy, chains }: ForwardChain, packet: Packet): boolean {
  const run = (chain: string, depth: number): 'accept' | 'drop' | undefined => {
    for (const { conditions, verdict } of depth > depthMax ? [] : (chains.get(chain) ?? [])) {
      if (!conditions.every((condition) => condition(packet))) continue;
      if (typeof verdict === 'string') return verdict === 'return' ? undefined : verdict;
      const result = run(verdict.chain, depth + 1);
      if (result !== undefined || !verdict.returns) return result;
    }
    return undefined;
  };
  return (run(name, 0) ?? policy) === 'drop';
}

/** Returns the condition that a field is one of `values`: addresses, CIDRs, or interface names with an optional wildcard. */
export function fieldCondition(
  field: keyof Packet,
  values: readonly string[],
  isNegated: boolean,
): (packet: Packet) => boolean {
  const matches = (packet: Packet, value: string): boolean => {
    if (field === 'iifname' || field === 'oifname')
      return /[*+]$/.test(value) ? packet[field].startsWith(value.slice(0, -1)) : packet[field] === value;
    const prefix = parseIpPrefix(value);
    return prefix === undefined
      ? parseIpAddress(value) === packet[field]
      : prefixContains(prefix, hostPrefixOf(packet[field]));
  };
  return (packet) => values.some((value) => matches(packet, value)) !== isNegated;
}
