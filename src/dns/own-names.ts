import type { DnsSettings } from '../api/services/dns-settings.ts';
import { addressRecord, buildResponse } from './cluster-zone.ts';
import { recordTypes, type DnsResponse } from './dns-message.ts';

/** Resolves a name from the operator's hosts. The most specific entry applies. */
export function resolveOwnName(
  { hosts, forward }: DnsSettings,
  name: string,
  type: number,
): DnsResponse | undefined {
  // Other types are forwarded, so that an ACME client still finds the domain's SOA and TXT records.
  if (type !== recordTypes.A && type !== recordTypes.AAAA) return undefined;
  for (const [index, domain] of domainsOf(name).entries()) {
    const addresses = hosts.get(index === 0 ? domain : `*.${domain}`) ?? [];
    const records = [...addresses].map((address) => addressRecord(name, address));
    if (records.length > 0) return buildResponse(type, domain, records);
    if (forward.has(domain)) break;
  }
  return undefined;
}

/** Returns the name and the domains above it, in lower case, the longest first. */
export function domainsOf(name: string): readonly string[] {
  const labels = name.toLowerCase().split('.');
  return labels.map((_, index) => labels.slice(index).join('.'));
}
