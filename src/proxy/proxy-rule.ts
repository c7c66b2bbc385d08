import type { IpAddress, IpPrefix, Port, Protocol } from '../linux/command-values.ts';

export interface ProxyEndpoint {
  readonly ip: IpAddress;
  readonly port: Port;
  /** Set if the endpoint is on the proxy's node. */
  readonly isLocal?: true;
}

/** One port of one Service. Traffic to `clusterIP:port` goes to one of the endpoints. */
export interface ProxyRule {
  /** `clusterIP:port/protocol`; unique in a table. */
  readonly key: string;
  /** `namespace/name`, followed by `:port` if the port is named. Used in logs. */
  readonly service: string;
  readonly clusterIP: IpAddress;
  readonly port: Port;
  readonly protocol: Protocol;
  /** The timeout of ClientIP session affinity, if enabled. */
  readonly affinitySeconds?: number;
  /** Sorted and without duplicates. If empty, connections are rejected. */
  readonly endpoints: readonly ProxyEndpoint[];
  /**
   * Set if the Service has endpoints, but the traffic policy excludes all of them on this node. Connections
   * are then dropped instead of rejected, because the client may have another route.
   */
  readonly hasOnlyRemoteEndpoints?: true;
  /** The addresses of the endpoints on suspect nodes, if there are any. */
  readonly suspectIps?: readonly IpAddress[];
  /** The addresses of the endpoints that are omitted because this node cannot reach theirs, if there are any. */
  readonly avoidedIps?: readonly IpAddress[];
  /** How the port is reached from outside the cluster, if at all. */
  readonly externalAccess?: ExternalAccess;
}

/** The node port, external IPs and load balancer addresses of a Service port. */
export interface ExternalAccess {
  readonly nodePort?: Port;
  /** The external addresses in the ClusterIP's family. */
  readonly ips: readonly IpAddress[];
  /** The subset of `ips` that only clients in `sourceRanges` may use (loadBalancerSourceRanges). */
  readonly restricted?: { readonly ips: readonly IpAddress[]; readonly sourceRanges: readonly IpPrefix[] };
  /** The endpoints for all clients or, if `localEndpoints` is set, only for pods and the node itself. */
  readonly endpoints: readonly ProxyEndpoint[];
  /**
   * Set for externalTrafficPolicy Local. External clients reach only these endpoints, which see the original
   * source address.
   */
  readonly localEndpoints?: readonly ProxyEndpoint[];
}
