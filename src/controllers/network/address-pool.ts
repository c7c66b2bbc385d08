/** The pool of virtual IPs for load balancers, which an administrator can change at any time. */

import { ipText } from '../../api/formats/ip.ts';
import { maskedIp, parseCidr, parseStrictIp } from '../../base/ip.ts';

export const poolConfigMap = { namespace: 'kube-system', name: 'drydock-load-balancer' } as const;
export const poolLabel = `ConfigMap ${poolConfigMap.namespace}/${poolConfigMap.name}`;
const poolKey = 'addresses';
const poolSizeMax = 1024;

export interface AddressPool {
  readonly addresses: readonly string[];
  /** Why entries are ignored. */
  readonly problems: readonly string[];
}

/** `problemOf` returns the reason that the servers cannot hold an address. An entry needs one that they can. */
export function parseAddressPool(
  data: Readonly<Record<string, string>>,
  problemOf: (ip: string) => string | undefined,
): AddressPool {
  const addresses: string[] = [];
  const add = (entry: string): string | undefined => {
    const [first, last] = boundsOf(entry);
    if (first === undefined || last === undefined || first > last)
      return 'expected an IPv4 address, a CIDR or a range such as 10.0.0.200-10.0.0.220';
    const length = last - first + 1;
    if (addresses.length + length > poolSizeMax) return `a pool has at most ${poolSizeMax} addresses`;
    const all = Array.from({ length }, (_, i) => ipText({ family: 'IPv4', value: BigInt(first + i) }));
    const usable = all.filter((ip) => problemOf(ip) === undefined);
    addresses.push(...usable);
    return usable.length === 0 ? problemOf(all[0]!) : undefined;
  };
  const problems = Object.keys(data)
    .filter((key) => key !== poolKey)
    .map((key) => `ignoring the unknown key ${key}: expected ${poolKey}`);
  for (const entry of data[poolKey]?.replaceAll(' - ', '-').match(/[^\s,]+/g) ?? []) {
    const problem = add(entry);
    if (problem !== undefined) problems.push(`ignoring "${entry}": ${problem}`);
  }
  return { addresses, problems };
}

function boundsOf(entry: string): readonly (number | undefined)[] {
  const cidr = parseCidr(entry);
  if (cidr !== undefined) {
    const first = integerOf(maskedIp(cidr));
    return first === undefined ? [] : [first, first + 2 ** (32 - cidr.bits) - 1];
  }
  const [first = '', last = first, ...rest] = entry.split('-');
  return rest.length > 0 ? [] : [first, last].map((text) => integerOf(parseStrictIp(text)));
}

function integerOf(ip: readonly number[] | undefined): number | undefined {
  return ip?.length === 4 ? ip.reduce((sum, byte) => sum * 256 + byte, 0) : undefined;
}
