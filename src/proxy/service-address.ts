import { assert, must } from '../base/assert.ts';
import { UserError } from '../base/user-error.ts';
import { formatIpv4, parseCidr, parseIpv4 } from '../base/ipv4.ts';

/**
 * Returns the address at which one node reaches a ClusterIP. Agents on one machine share its loopback
 * interface and cannot all listen on 127.96.0.10, so each maps the Service CIDR onto its own CIDR, preserving
 * the offset. If the two CIDRs are equal, this is the identity.
 *
 * @example mapServiceAddress('127.96.0.10', '127.96.0.0/16', '127.97.0.0/16') === '127.97.0.10'
 */
export function mapServiceAddress(clusterIP: string, serviceCidr: string, localCidr: string): string {
  if (serviceCidr.includes(':')) {
    throw new UserError(
      `the userspace proxy does not support the IPv6 service CIDR ${serviceCidr}: run the agent as root, with nftables installed and without --proxy userspace`,
    );
  }
  const from = must(
    parseCidr(serviceCidr),
    () => `invalid serviceCidr "${serviceCidr}": expected an IPv4 CIDR`,
  );
  const to = must(parseCidr(localCidr), () => `invalid localCidr "${localCidr}": expected an IPv4 CIDR`);
  assert(to.size >= from.size, 'the local CIDR must be at least as large as the Service CIDR');
  const address = parseIpv4(clusterIP);
  // A manually assigned address outside the Service CIDR is not mapped.
  if (address === undefined || address < from.base || address >= from.base + from.size) return clusterIP;
  return formatIpv4(to.base + (address - from.base));
}
