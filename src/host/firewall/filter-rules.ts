/** A model of a firewall's rules, just detailed enough to decide what happens to the first packet of a connection. */

import { ipOf } from '../../api/formats/ip.ts';
import { hostPrefixOf, parseIpAddress, parseIpPrefix, prefixContains } from '../../linux/command-values.ts';

export interface Packet {
  readonly family: 'ipv4' | 'ipv6';
  readonly iifname: string;
  readonly oifname: string;
  readonly saddr: string;
  readonly daddr: string;
  /** The routing type of `daddr`. */
  readonly daddrType: 'local' | 'unicast';
  readonly protocol: 'tcp' | 'udp';
  readonly sport: string;
  readonly dport: string;
  /** The connection tracking state. */
  readonly state: 'new';
}

/** Returns undefined if the model cannot decide. */
export type Condition = (packet: Packet) => boolean | undefined;
export const unknownCondition: Condition = () => undefined;

export interface Rule {
  readonly conditions: readonly Condition[];
  readonly verdict: 'accept' | 'drop' | 'return' | { readonly chain: string; readonly returns: boolean };
}

/** A chain that the kernel calls, with all chains of its table. */
export interface BaseChain {
  /** The nftables table, or the iptables program that manages the chain. */
  readonly table: { readonly family: string; readonly name: string } | string;
  readonly name: string;
  readonly hook: 'input' | 'forward';
  readonly policy: 'accept' | 'drop';
  readonly chains: ReadonlyMap<string, readonly Rule[]>;
}

export interface Trace {
  readonly isDropped: boolean;
  /** The chain of the rule that has decided. Undefined if the policy has. */
  readonly decidedIn: string | undefined;
  /** The chains that the packet has entered, in order. */
  readonly entered: readonly string[];
  /** The rules that may match. They are assumed not to, because most such rules apply to few packets. */
  readonly skipped: readonly Rule[];
}

/** The kernel's limit on nested jumps. */
const depthMax = 16;

export function tracePacket({ name, policy, chains }: BaseChain, packet: Packet): Trace {
  const entered: string[] = [];
  const skipped: Rule[] = [];
  let decidedIn: string | undefined;
  const run = (chain: string, depth: number): 'accept' | 'drop' | undefined => {
    entered.push(chain);
    for (const rule of depth > depthMax ? [] : (chains.get(chain) ?? [])) {
      const { conditions, verdict } = rule;
      const results = new Set(conditions.map((condition) => condition(packet)));
      if (results.has(false)) continue;
      if (results.has(undefined)) {
        skipped.push(rule);
        continue;
      }
      if (verdict === 'return') return undefined;
      if (typeof verdict === 'string') {
        decidedIn = chain;
        return verdict;
      }
      const result = run(verdict.chain, depth + 1);
      if (result !== undefined || !verdict.returns) return result;
    }
    return undefined;
  };
  return { isDropped: (run(name, 0) ?? policy) === 'drop', decidedIn, entered, skipped };
}

/**
 * Returns the condition that a field is one of `values`. Addresses and ports may be ranges (`FIRST-LAST`), addresses
 * may be CIDRs, and interface names may end in a wildcard.
 */
export function fieldCondition(field: keyof Packet, values: readonly string[], isNegated = false): Condition {
  return (packet) => values.some((value) => matches(field, packet[field], value)) !== isNegated;
}

/** The tools print numbers on a host without /etc/protocols. */
const protocolNames: Readonly<Record<string, string>> = { 6: 'tcp', 17: 'udp' };

function matches(field: keyof Packet, actual: string, value: string): boolean {
  const [first = '', last = first] = value.split('-');
  if (field === 'iifname' || field === 'oifname')
    return /[*+]$/.test(value) ? actual.startsWith(value.slice(0, -1)) : actual === value;
  if (field === 'sport' || field === 'dport')
    return Number(first) <= Number(actual) && Number(actual) <= Number(last);
  if (field !== 'saddr' && field !== 'daddr') return actual === (protocolNames[value] ?? value.toLowerCase());
  const prefix = parseIpPrefix(value);
  if (prefix !== undefined) return prefixContains(prefix, hostPrefixOf(parseIpAddress(actual)!));
  const [low = 0n, own = 0n, high = -1n] = [first, actual, last].map((text) => ipOf(text)?.value);
  return low <= own && own <= high;
}
