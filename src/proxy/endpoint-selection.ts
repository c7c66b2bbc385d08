import { isSuspectEndpoint } from '../api/services/suspect-addresses.ts';
import type { Endpoint, EndpointSlice } from '../api/types/service.ts';
import { compareStrings } from '../base/order.ts';
import { isIpv6, parseIpAddress, parsePort } from '../linux/command-values.ts';
import type { Skip } from '../linux/skipped-values.ts';
import type { ProxyEndpoint } from './proxy-rule.ts';

/** The topology of the node that the proxy runs on. */
export interface NodeTopology {
  readonly nodeName: string;
  /** The node's label `topology.kubernetes.io/zone`. */
  readonly zone?: string;
  /** Set if clients reach the node at `external`, which a NAT device may translate to `internal`. */
  readonly addresses?: { readonly external: string; readonly internal: string };
  /** The nodes whose pods this node cannot reach. */
  readonly avoidedNodes?: ReadonlySet<string>;
}

/** The endpoints of one Service port, by traffic policy. Each list is sorted and has no duplicates. */
export interface SelectedEndpoints {
  /** The endpoints for the policy Cluster, narrowed by topology hints if any match this node. */
  readonly cluster: readonly ProxyEndpoint[];
  /** The endpoints on this node, for the policy Local. */
  readonly local: readonly ProxyEndpoint[];
  readonly suspectIps: readonly ProxyEndpoint['ip'][];
  readonly avoidedIps: readonly ProxyEndpoint['ip'][];
}

/**
 * Selects the ready endpoints of a Service port. If there are none, it falls back to terminating endpoints
 * that are still serving, as kube-proxy does, so that a rolling restart of a single replica loses no
 * connections. It omits the endpoints on avoided nodes, unless no other would remain. Slice ports match
 * Service ports by name.
 */
export function selectEndpoints(
  portName: string,
  protocol: string,
  slices: readonly EndpointSlice[],
  topology: NodeTopology,
  skip: Skip = () => undefined,
): SelectedEndpoints {
  const candidates = slices.flatMap((slice) => candidatesOf(slice, portName, protocol, skip));
  const isOnThisNode = ({ endpoint }: Candidate): boolean => endpoint.nodeName === topology.nodeName;
  const isSuspect = ({ slice, endpoint }: Candidate): boolean => isSuspectEndpoint(slice, endpoint);
  const avoidedIps = new Set<ProxyEndpoint['ip']>();
  const isAvoided = ({ endpoint }: Candidate): boolean =>
    topology.avoidedNodes?.has(endpoint.nodeName ?? '') === true;
  const preferReachable = (from: Candidate[]): Candidate[] => {
    if (from.every(isAvoided)) return from;
    for (const { ip } of from.filter(isAvoided)) avoidedIps.add(ip);
    return from.filter((candidate) => !isAvoided(candidate));
  };
  const choose = (from: readonly Candidate[], near: (ready: Candidate[]) => Candidate[]): ProxyEndpoint[] => {
    // An absent `ready` condition counts as true.
    const trusted = from.filter(({ endpoint }) => endpoint.conditions?.ready !== false);
    // A suspect node that is alive must keep serving the policy Local.
    const ready = trusted.length > 0 ? trusted : from.filter(isSuspect);
    const chosen =
      ready.length > 0
        ? near(preferReachable(ready))
        : preferReachable(
            from.filter(
              ({ endpoint: { conditions } }) =>
                conditions?.serving === true && conditions.terminating === true,
            ),
          );
    const endpoints = chosen.map((candidate): readonly [string, ProxyEndpoint] => {
      const { ip, port } = candidate;
      return [`${ip}:${port}`, { ip, port, ...(isOnThisNode(candidate) && { isLocal: true }) }];
    });
    return [...new Map(endpoints)].toSorted((a, b) => compareStrings(a[0], b[0])).map(([, each]) => each);
  };
  return {
    cluster: choose(candidates, (ready) => nearest(ready, topology)),
    local: choose(candidates.filter(isOnThisNode), (ready) => ready),
    suspectIps: candidates
      .filter(isSuspect)
      .map(({ ip }) => ip)
      .toSorted(compareStrings),
    avoidedIps: [...avoidedIps].toSorted(compareStrings),
  };
}

interface Candidate extends Pick<ProxyEndpoint, 'ip' | 'port'> {
  readonly endpoint: Endpoint;
  readonly slice: EndpointSlice;
}

/** Returns the endpoints of a slice that serve the port and have a valid address of the slice's family. */
function candidatesOf(
  slice: EndpointSlice,
  portName: string,
  protocol: string,
  skip: Skip,
): readonly Candidate[] {
  const number = slice.ports?.find(
    (candidate) => (candidate.name ?? '') === portName && (candidate.protocol ?? 'TCP') === protocol,
  )?.port;
  if (number === undefined) return [];
  const port = parsePort(number) ?? skip('endpoint port', number, 'not a port');
  if (port === undefined) return [];
  return (slice.endpoints ?? []).flatMap((endpoint) => {
    const [address] = endpoint.addresses;
    const ip = parseIpAddress(address);
    if (ip !== undefined && isIpv6(ip) === (slice.addressType === 'IPv6'))
      return [{ ip, port, endpoint, slice }];
    skip('endpoint address', address, `not an ${slice.addressType} address`);
    return [];
  });
}

/**
 * Returns the endpoints hinted for this node, or else for its zone, or else all. Hints apply only if every
 * endpoint has them, because partly written hints would overload a few endpoints.
 */
function nearest(ready: Candidate[], { nodeName, zone }: NodeTopology): Candidate[] {
  const hintedFor = (
    names: (endpoint: Endpoint) => readonly string[],
    own: string | undefined,
  ): Candidate[] => {
    const isHinted = ready.every(({ endpoint }) => names(endpoint).length > 0);
    return isHinted && own !== undefined ? ready.filter(({ endpoint }) => names(endpoint).includes(own)) : [];
  };
  const forNode = hintedFor(({ hints }) => hints?.forNodes?.map(({ name }) => name) ?? [], nodeName);
  if (forNode.length > 0) return forNode;
  const forZone = hintedFor(({ hints }) => hints?.forZones?.map(({ name }) => name) ?? [], zone);
  return forZone.length > 0 ? forZone : ready;
}
