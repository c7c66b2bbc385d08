import type { DnsSettings } from '../api/services/dns-settings.ts';
import { addressRecord, buildResponse, type Alias } from './cluster-zone.ts';
import { recordTypes, type DnsResponse } from './dns-message.ts';

/** Resolves a name from the operator's hosts and aliases. The most specific entry applies. */
export function resolveOwnName(
  { hosts, aliases, forward }: DnsSettings,
  name: string,
  type: number,
): DnsResponse | Alias | undefined {
  for (const [index, domain] of domainsOf(name).entries()) {
    const pattern = index === 0 ? domain : `*.${domain}`;
    const target = aliases.get(pattern);
    if (target !== undefined) {
      const alias = { type: 'CNAME', name, data: target } as const;
      return type === recordTypes.CNAME ? buildResponse(type, domain, [alias]) : { alias };
    }
    const addresses = hosts.get(pattern);
    if (addresses !== undefined) {
      // Other types are forwarded, so that an ACME client still finds the domain's SOA and TXT records.
      if (type !== recordTypes.A && type !== recordTypes.AAAA) return undefined;
      return buildResponse(
        type,
        domain,
        [...addresses].map((address) => addressRecord(name, address)),
      );
    }
    if (forward.has(domain)) break;
  }
  return undefined;
}

/** Returns the name and the domains above it, in lower case, the longest first. */
export function domainsOf(name: string): readonly string[] {
  const labels = name.toLowerCase().split('.');
  return labels.map((_, index) => labels.slice(index).join('.'));
}
