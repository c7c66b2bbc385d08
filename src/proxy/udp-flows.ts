import { cmd } from '../linux/command-text.ts';
import type { CommandValue } from '../linux/command-text.ts';
import type { ProxyRule } from './proxy-rule.ts';

/** Above this many individual deletions, all DNAT flows are deleted instead. */
const searchesMax = 32;

/**
 * Returns the arguments of `conntrack --delete` for stale UDP flows. The kernel picks an endpoint once per
 * flow, and a client that keeps sending keeps its flow alive. The flow could then go to a removed endpoint,
 * or to none although one now exists.
 */
export function staleUdpFlows(
  changes: readonly { readonly before: ProxyRule | undefined; readonly after: ProxyRule | undefined }[],
): readonly (readonly CommandValue[])[] {
  const searches = changes.flatMap(({ before, after }) => {
    if (before?.protocol !== 'UDP') return [];
    const [previous, remaining] = [targetsOf(before), targetsOf(after)];
    const removed = [...previous].filter(([key]) => !remaining.has(key));
    const served = new Set(after && destinationFiltersOf(after).map(String));
    return destinationFiltersOf(before).flatMap((filter) => {
      if (previous.size === 0 && remaining.size > 0) return [filter];
      // No later change would find the flows to an address or node port that the Service has given up.
      const stale = served.has(String(filter)) ? removed : [...previous];
      return stale.map(([, { ip, port }]) => [
        ...filter,
        cmd`--reply-src`,
        ip,
        cmd`--reply-port-src`,
        cmd`${port}`,
      ]);
    });
  });
  const early = changes.flatMap(({ before, after }) => earlyFlows(before, after));
  return [...(searches.length > searchesMax ? [[cmd`--dst-nat`]] : searches), ...early];
}

/**
 * Returns filters for flows from external clients that began before the address or node port was served. They
 * match only untranslated flows, because every address looks new to a restarted agent.
 */
function earlyFlows(
  before: ProxyRule | undefined,
  after: ProxyRule | undefined,
): readonly (readonly CommandValue[])[] {
  if (after?.protocol !== 'UDP') return [];
  const { nodePort, ips = [] } = after.externalAccess ?? {};
  const flows = ips
    .filter((ip) => before?.externalAccess?.ips.includes(ip) !== true)
    .map((ip) => [cmd`--orig-dst`, ip, cmd`--orig-port-dst`, cmd`${after.port}`, cmd`--reply-src`, ip]);
  if (nodePort === undefined || nodePort === before?.externalAccess?.nodePort) return flows;
  return [...flows, [cmd`--orig-port-dst`, cmd`${nodePort}`, cmd`--reply-port-src`, cmd`${nodePort}`]];
}

/** Returns the endpoints by address and port, because a change of the target port keeps the address. */
function targetsOf(rule: ProxyRule | undefined): ReadonlyMap<string, ProxyRule['endpoints'][number]> {
  const { endpoints = [], externalAccess } = rule ?? {};
  const all = [...endpoints, ...(externalAccess?.endpoints ?? []), ...(externalAccess?.localEndpoints ?? [])];
  return new Map(all.map((each) => [`${each.ip} ${each.port}`, each]));
}

function destinationFiltersOf({
  clusterIP,
  port,
  externalAccess,
}: ProxyRule): readonly (readonly CommandValue[])[] {
  const { nodePort, ips = [] } = externalAccess ?? {};
  return [
    ...[clusterIP, ...ips].map((ip) => [cmd`--orig-dst`, ip, cmd`--orig-port-dst`, cmd`${port}`]),
    ...(nodePort === undefined ? [] : [[cmd`--orig-port-dst`, cmd`${nodePort}`]]),
  ];
}
