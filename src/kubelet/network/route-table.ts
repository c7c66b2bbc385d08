import { cmd } from '../../linux/command-text.ts';
import { hostPrefixOf, parseIpAddress, parseIpPrefix } from '../../linux/command-values.ts';
import type { IpAddress, IpPrefix } from '../../linux/command-values.ts';
import { NetworkCommandError } from '../../linux/network-commands.ts';
import type { NetworkCommands } from '../../linux/network-commands.ts';
import type { IpFamily } from '../../api/formats/ip.ts';

/** The protocol number that distinguishes routes to other nodes from the host's other routes. */
const routeProtocol = 220;

/** The pod CIDR of another node, and that node's address. */
export interface NodeRoute {
  readonly podCidr: IpPrefix;
  readonly via: IpAddress;
}

/**
 * Makes `desired` the kernel's routes to other nodes in one family. A route that the kernel rejects does not
 * affect the others. Returns the errors by pod CIDR.
 */
export async function replaceRoutes(
  commands: NetworkCommands,
  family: IpFamily,
  desired: readonly NodeRoute[],
): Promise<ReadonlyMap<IpPrefix, string>> {
  const flag = family === 'IPv4' ? cmd`-4` : cmd`-6`;
  const listed = await commands.ipJson(flag, cmd`route`, cmd`list`, cmd`proto`, routeProtocol);
  const present = new Map(
    (listed as readonly { dst: string; gateway?: string }[]).flatMap(({ dst, gateway }) => {
      const prefix = parseDestination(dst, family);
      return prefix === undefined ? [] : [[prefix, gateway] as const];
    }),
  );
  const problems = new Map<IpPrefix, string>();
  for (const { podCidr, via } of desired) {
    if (present.get(podCidr) === via) continue;
    try {
      await commands.ip([cmd`route replace ${podCidr} via ${via} proto ${routeProtocol}`]);
    } catch (error) {
      if (!(error instanceof NetworkCommandError)) throw error;
      problems.set(podCidr, error.stderr.trim());
    }
  }
  const stale = [...present.keys()].filter((cidr) => !desired.some(({ podCidr }) => podCidr === cidr));
  if (stale.length > 0)
    await commands.ip(stale.map((cidr) => cmd`route delete ${cidr} proto ${routeProtocol}`));
  return problems;
}

/**
 * Parses a route destination. `ip` prints a host route without its length, and the empty prefix as `default`.
 */
function parseDestination(text: string, family: IpFamily): IpPrefix | undefined {
  if (text === 'default') return parseIpPrefix(family === 'IPv4' ? '0.0.0.0/0' : '::/0');
  const address = parseIpAddress(text);
  return address === undefined ? parseIpPrefix(text) : hostPrefixOf(address);
}
