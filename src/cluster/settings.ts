/**
 * cluster/ composes the components into a server (server/server.ts) and an agent (agent/agent.ts).
 *
 * Real hosts (src/host) and the simulator (sim/cluster) call the same `startServer` and `startAgent`. Each passes a
 * Platform, the settings in this file, and adapters for what the Platform does not cover, such as X.509 certificates.
 */

import type { AdmissionConfiguration } from '../apiserver/admission/configuration.ts';
import type { ConfiguredMember } from '../etcd/membership/cluster.ts';
import type { Reserved } from '../kubelet/node/allocatable.ts';
import type { EvictionPolicy } from '../kubelet/eviction/eviction.ts';
import type { Address } from '../platform/network.ts';
import { domainOf, type ClusterNetwork } from './cluster-network.ts';
import type { FailoverProfile } from './timing.ts';

/**
 * With `single-host`, all servers and agents share one machine, as with `drydock up`. Endpoints may then have loopback
 * addresses, and kubelets evict pods only when the machine is almost exhausted.
 */
export const deploymentModes = ['single-host', 'multi-host'] as const;
export type DeploymentMode = (typeof deploymentModes)[number];

/** A process that advertises a loopback address can only be part of a cluster on its own machine. */
export function deploymentModeOf(advertisedHost: string): DeploymentMode {
  return advertisedHost.startsWith('127.') ? 'single-host' : 'multi-host';
}

/**
 * Where pod addresses come from. With `cluster`, the control plane assigns the node a pod CIDR. With `loopback`, the
 * agent chooses a CIDR on its host's loopback interface, which needs no root privileges.
 */
export const podNetworkModes = ['cluster', 'loopback'] as const;
export type PodNetworkMode = (typeof podNetworkModes)[number];

/**
 * How a node name is assigned. `planned` names come from `drydock up` or `drydock init` and cannot collide. With
 * `claimed`, the agent claims its Node, so that no other host can use the name.
 */
export const registrationModes = ['planned', 'claimed'] as const;
export type RegistrationMode = (typeof registrationModes)[number];

/** A store member. Its certificate must name `user`, because otherwise any holder of a certificate could vote. */
export type ServerMember = Required<Pick<ConfiguredMember, 'name' | 'peerAddress' | 'user'>>;

/** The cluster from whose snapshot a copy was restored. */
export interface OriginalCluster {
  /** The ID of its store. Absent if the snapshot had no keys. */
  readonly id?: string;
  readonly servers: readonly Pick<ServerMember, 'name' | 'peerAddress'>[];
}

export interface ServerSettings {
  readonly name: string;
  readonly mode: DeploymentMode;
  readonly clusterToken: string;
  readonly members: readonly ServerMember[];
  /** The address that the API server advertises. It also listens there, unless `bindHost` is set. */
  readonly apiListen: Address;
  /** All API servers, starting with this one. */
  readonly apiServers: readonly Address[];
  readonly serviceCidr: string;
  /** The CIDR from which each node is assigned its pod CIDR. If unset, each node chooses its own. */
  readonly clusterCidr?: string;
  /** The host on which the API server and the store listen instead of their advertised ones, such as `0.0.0.0`. */
  readonly bindHost?: string;
  /**
   * Whether this server joined an existing cluster. If so, `members` is the membership at that time, and the store has
   * the current one. Otherwise `members` bootstrap the cluster together.
   */
  readonly hasJoined?: boolean;
  /** Where else to look for a store member, in case all have moved. It is not stored. */
  readonly peerHints?: readonly Address[];
  readonly failover: FailoverProfile;
  /** Where every node stores local-path volumes. Defaults to /var/lib/drydock/volumes. */
  readonly volumesDirectory?: string;
  /** Absent if all of these settings have their defaults. */
  readonly network?: ClusterNetwork | undefined;
  /** Absent if no plugin is configured. */
  readonly admission?: AdmissionConfiguration | undefined;
  /** Absent in a cluster from before this setting, whose subdirectories may hold files that were put aside. */
  readonly appliesManifestSubdirectories?: boolean | undefined;
  /** Set if the cluster is a restored copy, which must not affect its original (host/backup/restore-target.ts). */
  readonly copyOf?: OriginalCluster | undefined;
}

/** The settings that a server passes to one that joins, or that is restored from its snapshot. */
export type SharedSettings = Pick<
  ServerSettings,
  | 'serviceCidr'
  | 'clusterCidr'
  | 'failover'
  | 'network'
  | 'admission'
  | 'appliesManifestSubdirectories'
  | 'copyOf'
>;

export function sharedSettingsOf(settings: SharedSettings): SharedSettings {
  const { serviceCidr, clusterCidr, failover, network, admission, appliesManifestSubdirectories } = settings;
  return {
    serviceCidr,
    ...(clusterCidr !== undefined && { clusterCidr }),
    failover,
    network,
    admission,
    appliesManifestSubdirectories,
    ...(settings.copyOf !== undefined && { copyOf: settings.copyOf }),
  };
}

export interface AgentSettings {
  readonly nodeName: string;
  readonly mode: DeploymentMode;
  readonly registration: RegistrationMode;
  readonly podNetwork: PodNetworkMode;
  readonly apiServers: readonly Address[];
  /** Servers that were advertised until recently, and may only be restarting. */
  readonly absentServers?: readonly Address[] | undefined;
  /** Tried last: the address given with `--server`, such as a DNS name or that of a server that moved. */
  readonly fallbackServer?: Address | undefined;
  readonly kubeletListen: Address;
  readonly podCidr: string;
  readonly serviceCidr: string;
  readonly network?: ClusterNetwork | undefined;
  /** Set with an external CNI plugin, which may assign any address of this CIDR instead of one of `podCidr`. */
  readonly clusterCidr?: string | undefined;
  /** The loopback CIDR onto which the userspace proxy maps the service CIDR. */
  readonly serviceBlock: string;
  readonly failover: FailoverProfile;
  /** Overrides parts of the default eviction policy. */
  readonly eviction?: Partial<EvictionPolicy>;
  /** Resources that are not available to pods. Defaults to none. */
  readonly reserved?: Reserved;
}

/** Returns the issuer of service account tokens. */
export function tokenIssuerOf(network?: ClusterNetwork): string {
  return `https://kubernetes.default.svc.${domainOf(network)}`;
}

export const serviceCidrDefault = '10.96.0.0/16';
/** The `serviceBlock` of an agent that joins. */
export const serviceBlockDefault = '127.96.0.0/16';

/** Components that call the API server with their own identity, `system:NAME`. */
export const serverComponents = ['kube-scheduler', 'kube-controller-manager'] as const;
export type ServerComponent = (typeof serverComponents)[number];
export const proxyComponent = 'kube-proxy';

/** The user of the kubeconfig that every server writes. */
export const adminUser = 'kubernetes-admin';

/** Returns the ID with which the agent of `drydock server --agent` claims its Node. */
export function serverAgentId(name: string): string {
  return `server-${name}`;
}

/** Returns the user name in a server's certificate. */
export function serverUser(name: string): string {
  return `system:server:${name}`;
}
