import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import type { Service } from '../api/types/service.ts';
import type { ApiClient } from '../client/api-client.ts';
import type { Informer } from '../client/informer.ts';
import type { Collector } from '../platform/metrics-page.ts';
import type { Address } from '../platform/network.ts';
import type { Reserved } from './node/allocatable.ts';
import type { EvictionPolicy } from './eviction/eviction.ts';
import type { ImageCollection } from './node/image-collector.ts';
import type { MachineUsage } from './node/usage.ts';
import type { DnsHealth } from './node/dns-health.ts';
import type { PodNetworkPolicies } from './pod/network-policies.ts';
import type { ClusterDns } from './pod/sandbox-config.ts';
import { defaultRestartBackoff } from './container/restart-backoff.ts';
import type { BackoffLimits } from './container/restart-backoff.ts';
import type { CredentialProviders } from './credentials/providers.ts';
import type { DeviceContext } from './devices/context.ts';
import type { FindPortUser } from './pod/admission.ts';
import type { CgroupDriver } from './runtime/isolation/cgroups.ts';
import type { Runtime } from './runtime/runtime.ts';
import type { StaticPodSource } from './pod/static-pods.ts';
import type { OpenCsi } from './volumes/csi/lazy-csi.ts';
import type { KubeletRevocations } from './server/access.ts';

export interface KubeletOptions {
  /** The metrics of the other components in this process, which `/metrics` serves too. */
  readonly componentMetrics?: ReadonlyMap<string, Collector> | undefined;
  /** If unset, no credential is revoked. */
  readonly revocations?: KubeletRevocations | undefined;
  readonly nodeName: string;
  readonly client: ApiClient;
  /** Informers that the caller shares and runs. If unset, the kubelet runs its own. */
  readonly informers?: {
    readonly node: Informer<Node>;
    readonly services: Informer<Service>;
    /** It may start late or never. Until then, the kubelet watches its own pods. */
    readonly allPods?: Informer<Pod> | undefined;
  };
  /** The address that the kubelet's server listens on. */
  readonly listen: Address;
  /**
   * The address, published in the Node's status, at which the API server reaches the kubelet. Its host is
   * also the pods' hostIP.
   */
  readonly advertise: Address;
  /** The node's ExternalIP, if it has one. */
  readonly externalAddress?: string | undefined;
  /** The TLS mode of the kubelet's server. */
  readonly tls: 'mutual' | 'none';
  /** The CIDR from which pods get their addresses. In a single-machine cluster it is part of 127.0.0.0/8. */
  readonly podCidr: string;
  /**
   * Whether the kubelet creates its Node and sets `spec.podCIDR`. If false, the caller does both. Defaults to
   * true.
   */
  readonly registerNode?: boolean;
  /** The absolute path of the kubelet's data directory. */
  readonly dataDirectory: string;
  /**
   * A tmpfs directory for data that must not be written to disk. Defaults to a subdirectory of
   * `dataDirectory`.
   */
  readonly memoryDirectory?: string;
  /** Whether other programs can delete the files of volumes, which the kubelet then checks and restores. */
  readonly filesMayVanish?: boolean;
  /** Why the host may erase `memoryDirectory`. If set, memory-backed emptyDirs fail, because their files have no source. */
  readonly memoryRisk?: string | undefined;
  /** The host's /var/log, if the kubelet serves it at `/logs`. */
  readonly logRoot?: string | undefined;
  /**
   * The directory that the kubelet shares with plugins, in the layout of /var/lib/kubelet. Defaults to `kubelet` in
   * `dataDirectory`.
   */
  readonly rootDirectory?: string | undefined;
  /** Loads the support for CSI drivers. If unset, they cannot register. */
  readonly openCsi?: OpenCsi | undefined;
  /** If unset, device plugins cannot register. */
  readonly devicePlugins?: Pick<DeviceContext, 'resolveCdi'> | undefined;
  readonly credentialProviders?: CredentialProviders | undefined;
  /** The machine's ID at its cloud provider, for the Node's `spec.providerID`. */
  readonly providerId?: string | undefined;
  /** Whether the node registers with the taint of a restored copy. */
  readonly registersAsCopy?: boolean;
  /** The directory of static pod manifests. */
  readonly staticPods?: StaticPodSource;
  /** The cluster DNS configuration. If unset, pods use the node's resolvers. */
  readonly clusterDns?: ClusterDns | undefined;
  /** The state of the node's own DNS server, if it has one. */
  readonly dnsHealth?: DnsHealth | undefined;
  /** If unset, the node enforces no NetworkPolicies, and no container waits for them. */
  readonly networkPolicies?: PodNetworkPolicies | undefined;
  /** The file that replaces the node's /etc/resolv.conf for pods. */
  readonly resolvConf?: string | undefined;
  /** Whether the operator's CNI plugin, instead of drydock's, connects the pods of an external runtime. */
  readonly hasExternalCni?: boolean;
  /** The PATH of containers that do not set one. Defaults to the standard system directories. */
  readonly programPath?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly capacity: {
    readonly cpu: string;
    readonly memory: string;
    readonly pods: string;
    readonly 'ephemeral-storage'?: string;
  };
  readonly reserved?: Reserved | undefined;
  /**
   * Fields of the Node's `status.nodeInfo`, such as operatingSystem, architecture, kernelVersion and osImage.
   */
  readonly nodeInfo: Readonly<Record<string, string>>;
  /**
   * Measures the machine's usage. If unset, no machine statistics are reported and pods are not evicted for
   * memory pressure.
   */
  readonly machineUsage?: () => MachineUsage;
  /** The CPU quota of all pods together, for a node that has only a part of its machine's CPUs. */
  readonly cpuQuotaMicros?: number | undefined;
  /**
   * Called when the agent stops. If it returns true, the machine is shutting down and pods are terminated
   * gracefully. By default, pods keep running.
   */
  readonly isMachineStopping?: () => Promise<boolean>;
  readonly shutdownGrace?: ShutdownGrace;
  /** Called when the agent stops. A result makes the kubelet terminate the pods, with these periods. */
  readonly requestedShutdown?: () => ShutdownGrace | undefined;
  /** Reports whether the cluster has stopped relying on these pods. If absent, a shutdown does not wait for that. */
  readonly isWithdrawn?: (pods: readonly Pod[]) => boolean;
  readonly imageCollection?: ImageCollection;
  /** The limit on the processes and threads of each pod. -1 means none, also with `defaultLimits`. */
  readonly podPidsLimit?: number | undefined;
  /**
   * Whether pods get the PID limits of node/default-limits.ts, and whether `reserved.memory` is its default. The
   * operator has not chosen these, so they wait for pods that are already running beyond them.
   */
  readonly defaultLimits?: { readonly pids: boolean; readonly memory: boolean };
  /** The sysctls that pods may set besides the safe ones, as results of `parseSysctlPattern`. */
  readonly allowedUnsafeSysctls?: readonly string[] | undefined;
  /** If unset, a pod may have any host port. */
  readonly findPortUser?: FindPortUser;
  /** The node-pressure eviction policy. If unset, pods are never evicted. */
  readonly eviction?: EvictionPolicy;
  /** Whether eviction also considers local volumes (eviction/disk-guard.ts) and the host's own directories. */
  readonly guardsDisk?: boolean;
  readonly timing: KubeletTiming;
  /** Maps a ClusterIP to the address at which this node's proxy serves it. */
  readonly serviceAddress: (clusterIP: string) => string;
  /** The container runtime. Defaults to the embedded runtime in `dataDirectory`, with process isolation. */
  readonly runtime?: Runtime;
  /** Returns why the data directory cannot be written, which keeps the node from being Ready. */
  readonly diskProblem?: () => string | undefined;
  /** Checks an external runtime for the node's Ready condition. Rejects if the runtime is down. */
  readonly checkRuntime?: () => Promise<{ readonly networkProblem: string | undefined }>;
  /** The runtime's cgroup driver. If unset, pods and QoS classes get no weights and limits. */
  readonly cgroupDriver?: CgroupDriver | undefined;
}

/** The kubelet's shutdownGracePeriod and shutdownGracePeriodCriticalPods. */
export interface ShutdownGrace {
  /** The time for ordinary and critical pods to terminate. With 0, the kubelet terminates no pod. */
  readonly totalMillis: number;
  /** The last part of that time, which is reserved for critical pods. */
  readonly criticalMillis: number;
  /** Defaults to `withdrawalMillisMax`. */
  readonly withdrawalMillis?: number;
}

export const defaultShutdownGrace: ShutdownGrace = { totalMillis: 30_000, criticalMillis: 10_000 };

/**
 * How long a shutdown waits for the control plane in total. It covers a change of the controllers' leader, which may
 * have to wait 15 s for the lease and then fill its caches.
 */
export const withdrawalMillisMax = 30_000;
/** Covers the pauses between the groups of pods, and the last status updates. */
const shutdownMarginMillis = 10_000;

/** Returns an upper bound for the kubelet's shutdown, in which the users of storage have their own grace period. */
export function shutdownMillisOf({ totalMillis }: ShutdownGrace): number {
  return 2 * totalMillis + withdrawalMillisMax + shutdownMarginMillis;
}

export interface KubeletTiming {
  /** The duration of the node's Lease: how long the node is considered alive without a renewal. */
  readonly leaseDurationSeconds: number;
  readonly leaseRenewMillis: number;
  /** How often the node's status is compared with the status in the API. */
  readonly statusUpdateMillis: number;
  /** How often the node's status is written even if it has not changed. */
  readonly statusReportMillis: number;
  /** How often a pod is synced in the absence of events. */
  readonly syncMillis: number;
  /** How often the static pod directory is polled. */
  readonly staticPodMillis: number;
  /**
   * How often eviction thresholds are checked, and how long a pressure condition is still reported after it
   * ends.
   */
  readonly evictionMillis: number;
  readonly evictionPressureMillis: number;
  /** The delay before retrying a failed pod sync, for example after a missing ConfigMap or a full disk. */
  readonly podSyncRetryMillis: number;
  /** The initial and maximum delays before retrying a failed pod status update. */
  readonly podStatusRetryMillis: number;
  readonly podStatusRetryMaxMillis: number;
  readonly restartBackoff: BackoffLimits;
  readonly imagePullBackoffMillis: number;
  readonly imagePullBackoffMaxMillis: number;
}

/** The upstream kubelet's default timing. */
export const defaultKubeletTiming: KubeletTiming = {
  leaseDurationSeconds: 40,
  leaseRenewMillis: 10_000,
  statusUpdateMillis: 10_000,
  statusReportMillis: 300_000,
  syncMillis: 60_000,
  staticPodMillis: 20_000,
  evictionMillis: 10_000,
  evictionPressureMillis: 300_000,
  podSyncRetryMillis: 10_000,
  podStatusRetryMillis: 500,
  podStatusRetryMaxMillis: 10_000,
  restartBackoff: defaultRestartBackoff,
  imagePullBackoffMillis: 10_000,
  imagePullBackoffMaxMillis: 300_000,
};

/** Timing for LANs and demos, with heartbeats frequent enough to detect a failed node within seconds. */
export const fastKubeletTiming: KubeletTiming = {
  ...defaultKubeletTiming,
  leaseDurationSeconds: 10,
  // Four renewals fit in the fast profile's node grace period, so one lost or late renewal does not mark the
  // node as failed.
  leaseRenewMillis: 1_000,
  statusUpdateMillis: 2_000,
  staticPodMillis: 2_000,
  podSyncRetryMillis: 2_000,
  restartBackoff: { initialMillis: 1_000, maxMillis: 60_000, resetMillis: 120_000 },
};
