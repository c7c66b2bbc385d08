import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import type { ApiClient } from '../client/api-client.ts';
import type { EventRecorder } from '../client/event-recorder.ts';
import type { Informers } from '../client/shared-informer.ts';
import type { KeyRing, SignCertificate } from '../platform/credentials.ts';
import type { Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import type { VerifyRejoinProof } from './certificates/rejoin-proof.ts';
import type { StandbyHeartbeats } from './nodes/standby-heartbeats.ts';
import type { ServedObjects } from './served-objects.ts';
import type { ControllerTiming } from './timing.ts';

/** Optional cluster settings. A controller does nothing if a setting that it needs is absent. */
export interface ClusterSettings {
  /** The CA of the API server's certificate, in PEM. It is published in every namespace. */
  readonly rootCa?: string | undefined;
  /** Signs certificate requests with the cluster CA. */
  readonly signCertificate?: SignCertificate | undefined;
  /** The keys that sign service account tokens. */
  readonly tokenKeys?: KeyRing | undefined;
  /** Reports whether the key that signed a token has been replaced, so that its Secret needs a new token. */
  readonly isReplacedToken?: ((token: string) => Promise<boolean>) | undefined;
  /** The cluster's pod CIDRs, one per IP family, from which each node's range is allocated. */
  readonly clusterCidrs?: readonly string[] | undefined;
  /** The directory of local-path volumes that is the same on all nodes, as in a local cluster. */
  readonly sharedVolumesDirectory?: string | undefined;
  /** Denies a joining host the client certificate of a node that already exists. Defaults to false, as in Kubernetes. */
  readonly protectsNodeNames?: boolean | undefined;
  /** With `protectsNodeNames`, lets a node whose certificate has expired prove that the name is its own. */
  readonly verifyRejoinProof?: VerifyRejoinProof | undefined;
  /** Gives Services of type LoadBalancer the nodes' addresses. */
  readonly serviceLb?: ServiceLbSettings | undefined;
  /** Without it, the controllers react to a lost node as in Kubernetes, and do not read the failover settings. */
  readonly findMovablePods?: FindMovablePods | undefined;
}

/** Returns the uids of a node's pods that the scheduler could place elsewhere. Rejects like an API request. */
export type FindMovablePods = (
  nodeName: string,
  cluster: { readonly nodes: readonly Node[]; readonly pods: readonly Pod[] },
) => Promise<ReadonlySet<string>>;

interface ServiceLbSettings {
  /** Returns the ports that no Service gets, such as `6443/TCP`, each with its user. Rejects like an API request. */
  reservedPorts(): Promise<ReadonlyMap<string, string>>;
  /** Absent if the servers hold no virtual IPs, as in a simulated cluster. */
  readonly virtualIpHosts?: (() => VirtualIpHosts) | undefined;
}

export interface VirtualIpHosts {
  /** The virtual IP of the API. */
  readonly apiIp: string | undefined;
  readonly servers: readonly { readonly name: string; readonly host: string }[];
  /** Returns the reason that the servers cannot hold an IPv4 address. */
  readonly problemOf: (ip: string) => string | undefined;
  /** The granted addresses that their holders cannot assign, because a machine outside the cluster has them. */
  readonly occupiedIps: readonly string[];
  /** Probes addresses, and returns those that such a machine has. */
  readonly findOccupied: (ips: readonly string[]) => Promise<readonly string[]>;
}

/** The dependencies of a controller. */
export interface ControllerContext extends ClusterSettings {
  readonly platform: Platform;
  readonly client: ApiClient;
  readonly informers: Informers;
  /** Metadata of the objects of all resources. */
  readonly served: ServedObjects;
  readonly recorder: EventRecorder;
  readonly timing: ControllerTiming;
  /** What this process observed before it became the leader. */
  readonly standby?: StandbyHeartbeats | undefined;
  /** The controller's name. */
  readonly controller: string;
  /** A logger that adds the controller's name to each line. */
  readonly logger: Logger;
}

/** An `account` value that makes the controller use the controller manager's own credentials. */
export const managerAccount = '';

export interface Controller {
  /** The controller's name in kube-controller-manager. */
  readonly name: string;
  /**
   * The controller's service account in kube-system, whose role limits its permissions. Defaults to `name`.
   */
  readonly account?: string;
  /**
   * Requests informers, adds handlers and returns the run function. That function is called once the
   * informers have synced, and runs until `signal` aborts. If it rejects, it is restarted with backoff.
   */
  start(context: ControllerContext): (signal: AbortSignal) => Promise<void>;
}
