import { must } from '../base/assert.ts';
import { cmd, joinLines, type CommandText } from './command-text.ts';
import { isIpv6, parseIpAddress, parsePort, type IpAddress } from './command-values.ts';
import { deleteFlows } from './conntrack.ts';
import type { NetworkCommands } from './network-commands.ts';

/** Keeps a filter within the 64 KiB that the kernel accepts. */
const socketsPerFilterMax = 200;

/**
 * Ends the TCP connections that lead through this host to `server`, directly or through a Service. The sockets of the
 * host and its pods are aborted, if the kernel has CONFIG_INET_DIAG_DESTROY. Any other client of a Service loses its
 * translation, so its next packet reaches another endpoint, which responds with a reset.
 *
 * For the address of a host, set `ofHost`. It spares direct connections, and those to other ports than its own.
 */
export async function resetConnections(
  commands: NetworkCommands,
  server: IpAddress,
  ofHost?: { readonly port?: number },
): Promise<void> {
  const port = ofHost?.port === undefined ? [] : [cmd`--reply-port-src`, must(parsePort(ofHost.port))];
  const search = [cmd`--reply-src`, server, ...port, ...(ofHost === undefined ? [] : [cmd`--dst-nat`])];
  const flows = await commands.run(['conntrack', cmd`--dump`, cmd`--proto`, cmd`tcp`, ...search]);
  const filters = flows.split('\n').flatMap((flow) => socketFilterOf(flow) ?? []);
  if (filters.length === 0) return;
  await deleteFlows(commands, [search], cmd`tcp`);
  for (let i = 0; i < filters.length; i += socketsPerFilterMax) {
    const filter = filters.slice(i, i + socketsPerFilterMax).reduce((all, one) => cmd`${all} or ${one}`);
    const abort = cmd`ss --kill --tcp --numeric '${filter}'`;
    // A pod may stop meanwhile, so only the last command's failure counts.
    const inPods = cmd`for path in /run/netns/*; do nsenter --net="$path" ${abort} || :; done`;
    await commands.run(['sh', cmd`-es`], joinLines([inPods, abort]));
  }
}

/** Returns the filter of `ss` for the client's socket in a line of `conntrack --dump`. */
function socketFilterOf(flow: string): CommandText | undefined {
  const [, source, destination, sourcePort, port] =
    /src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+)/.exec(flow) ?? [];
  const [from, to] = [parseEnd(source, sourcePort), parseEnd(destination, port)];
  if (from === undefined || to === undefined || flow.includes('TIME_WAIT')) return undefined;
  return cmd`( src ${from} and dst ${to} )`;
}

function parseEnd(address: string | undefined, portText: string | undefined): CommandText | undefined {
  const [ip, port] = [parseIpAddress(address), parsePort(Number(portText))];
  if (ip === undefined || port === undefined) return undefined;
  return isIpv6(ip) ? cmd`[${ip}]:${port}` : cmd`${ip}:${port}`;
}
