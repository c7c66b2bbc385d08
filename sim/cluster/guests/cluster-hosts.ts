import { must } from '../../../src/base/assert.ts';
import { parseCidr, parseIpv4 } from '../../../src/base/ipv4.ts';
import { serviceCidrDefault } from '../../../src/cluster/settings.ts';
import { differences } from '../differences.ts';

/** The DNS names of Services and pods. Of the short form `NAME.NAMESPACE`, only `default` is unambiguous. */
const clusterName = /\.(svc|default|cluster\.local\.?)$/;
const cidrs = [serviceCidrDefault, differences.clusterCidr.value].map((text) => must(parseCidr(text)));

/** Reports whether a DNS name or an address is that of a Service or a pod. */
export function isClusterHost(host: string): boolean {
  const ip = parseIpv4(host);
  if (ip === undefined) return clusterName.test(host);
  return cidrs.some(({ base, size }) => ip >= base && ip < base + size);
}
