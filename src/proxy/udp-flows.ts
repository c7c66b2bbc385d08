import { cmd } from '../linux/command-text.ts';
import type { CommandValue } from '../linux/command-text.ts';
import type { IpAddress } from '../linux/command-values.ts';
import type { ProxyRule } from './proxy-table.ts';

/** More are not looked for one by one: all that was ever led to an endpoint is forgotten. */
const searchesMax = 32;

/**
 * Arguments of `conntrack --delete` for UDP flows that the kernel would go on sending where a service no longer is. It decides once per
 * flow, and a client that keeps asking keeps its flow alive: to an endpoint that is gone, or to none although there is one now.
 */
export function staleUdpFlows(
  changes: readonly { readonly before: ProxyRule | undefined; readonly after: ProxyRule | undefined }[],
): readonly (readonly CommandValue[])[] {
  const searches = changes.flatMap(({ before, after }) => {
    if (before?.protocol !== 'UDP') return [];
    const left = new Set(targetsOf(after));
    const gone = targetsOf(before).filter((ip) => !left.has(ip));
    const isNewlyServed = targetsOf(before).length === 0 && left.size > 0;
    return [
      ...entrancesOf(before).flatMap((entrance) => gone.map((ip) => [...entrance, cmd`--reply-src`, ip])),
      ...(isNewlyServed ? entrancesOf(before) : []),
    ];
  });
  const early = changes.flatMap(({ before, after }) => earlyFlows(before, after));
  return [...(searches.length > searchesMax ? [[cmd`--dst-nat`]] : searches), ...early];
}

/**
 * Of outsiders who asked before an entrance was there. Only flows that were led nowhere are named: to an agent that was restarted every
 * entrance is new.
 */
function earlyFlows(
  before: ProxyRule | undefined,
  after: ProxyRule | undefined,
): readonly (readonly CommandValue[])[] {
  if (after?.protocol !== 'UDP') return [];
  const { nodePort, ips = [] } = after.entrance ?? {};
  const flows = ips
    .filter((ip) => before?.entrance?.ips.includes(ip) !== true)
    .map((ip) => [cmd`--orig-dst`, ip, cmd`--orig-port-dst`, cmd`${after.port}`, cmd`--reply-src`, ip]);
  if (nodePort === undefined || nodePort === before?.entrance?.nodePort) return flows;
  return [...flows, [cmd`--orig-port-dst`, cmd`${nodePort}`, cmd`--reply-port-src`, cmd`${nodePort}`]];
}

function targetsOf(rule: ProxyRule | undefined): readonly IpAddress[] {
  const { endpoints = [], entrance } = rule ?? {};
  return [...new Set([...endpoints, ...(entrance?.endpoints ?? [])].map(({ ip }) => ip))];
}

function entrancesOf({ clusterIP, port, entrance }: ProxyRule): readonly (readonly CommandValue[])[] {
  const { nodePort, ips = [] } = entrance ?? {};
  return [
    ...[clusterIP, ...ips].map((ip) => [cmd`--orig-dst`, ip, cmd`--orig-port-dst`, cmd`${port}`]),
    ...(nodePort === undefined ? [] : [[cmd`--orig-port-dst`, cmd`${nodePort}`]]),
  ];
}
