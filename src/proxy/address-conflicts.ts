import { isIpv6 } from '../linux/command-values.ts';
import { skipInto } from '../linux/skipped-values.ts';
import type { SkippedValue } from '../linux/skipped-values.ts';
import type { ProxyRule } from './proxy-rule.ts';

/** Reports whether the cluster itself uses an address and port, so that no Service may capture it. */
export type IsReserved = (ip: string, port: number, protocol: string) => boolean;

/**
 * Assigns each address and port to one rule. The API lets two Services name the same external IP, and
 * nftables rejects the whole transaction if a map gets two values for one key. A ClusterIP wins over an
 * external address; otherwise the earlier rule wins. Rules without a conflict are returned as the same
 * objects.
 */
export function withoutConflicts(
  rules: readonly ProxyRule[],
  skipped: SkippedValue[],
  isReserved?: IsReserved,
): readonly ProxyRule[] {
  const owners = new Map(rules.map(({ key, service }) => [key, service]));
  return rules.map((rule) => {
    const { externalAccess, service, protocol, port, clusterIP } = rule;
    if (externalAccess === undefined) return rule;
    const claim = (field: string, value: string | number, key: string): boolean => {
      const owner = owners.get(key);
      if (owner === undefined) owners.set(key, service);
      else skipInto(skipped, `Service ${service}`)(field, value, `already used by Service ${owner}`);
      return owner === undefined;
    };
    const { nodePort, restricted, ...rest } = externalAccess;
    const ips = externalAccess.ips.filter((ip) => {
      if (isReserved?.(ip, port, protocol) !== true)
        return claim('external address', ip, `${ip}:${port}/${protocol}`);
      skipInto(skipped, `Service ${service}`)('external address', ip, `the cluster itself uses port ${port}`);
      return false;
    });
    const keepsNodePort =
      nodePort === undefined ||
      claim('nodePort', nodePort, `${isIpv6(clusterIP) ? '::' : ''}:${nodePort}/${protocol}`);
    if (keepsNodePort && ips.length === externalAccess.ips.length) return rule;
    return {
      ...rule,
      externalAccess: {
        ...rest,
        ips,
        ...(keepsNodePort && nodePort !== undefined && { nodePort }),
        ...(restricted !== undefined && {
          restricted: { ...restricted, ips: restricted.ips.filter((ip) => ips.includes(ip)) },
        }),
      },
    };
  });
}
