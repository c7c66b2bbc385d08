import { domainsOf, type DnsSettings } from '../api/services/dns-settings.ts';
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

/**
 * Returns the empty response that replaces a forwarded NXDOMAIN for an own name or a domain above one. NXDOMAIN would
 * deny all types of the name, and all names below it (RFC 2308 §5, RFC 8020).
 */
export function replaceNxdomain(settings: DnsSettings, name: string): DnsResponse | undefined {
  const own = resolveOwnName(settings, name, recordTypes.A);
  if (own === undefined && !settings.parents.has(name.toLowerCase())) return undefined;
  return { code: 'NOERROR', answers: [], zone: own?.zone ?? name };
}
