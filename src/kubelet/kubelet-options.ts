import type { ApiClient } from '../client/api-client.ts';
import type { Address } from '../platform/network.ts';
import type { Reserved } from './node/allocatable.ts';
import type { EvictionPolicy } from './eviction/eviction.ts';
import type { MachineUsage } from './node/usage.ts';
import type { ClusterDns } from './pod/sandbox-config.ts';
import { defaultRestartBackoff } from './container/restart-backoff.ts';
import type { BackoffLimits } from './container/restart-backoff.ts';
import type { Runtime } from './runtime/runtime.ts';
import type { StaticPodSource } from './pod/static-pods.ts';

export interface KubeletOptions {
  readonly nodeName: string;
  readonly client: ApiClient;
  /** Where the kubelet's server listens. */
  readonly listen: Address;
  /** Where the API server reaches it, as the Node tells. Its host is also the pods' hostIP. */
  readonly advertise: Address;
  /** Of the kubelet's server. */
  readonly tls: 'mutual' | 'none';
  /** The block that pods get their addresses from; on one machine a part of 127.0.0.0/8. */
  readonly podCidr: string;
  /** Whether the kubelet creates its Node and sets `spec.podCIDR`. If false, the caller does both. Defaults to true. */
  readonly registerNode?: boolean;
  /** Absolute. */
  readonly dataDirectory: string;
  /** Where what must not reach a disk is: a tmpfs. Default: a folder in `dataDirectory`. */
  readonly memoryDirectory?: string;
  /** A folder with manifests of pods that run without the API. */
  readonly staticPods?: StaticPodSource;
  /** The cluster's name service; without one pods ask whom the node asks. */
  readonly clusterDns?: ClusterDns;
  /** PATH of containers that set none. Default: the usual folders. */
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
  /** Of the Node's status: operatingSystem, architecture, kernelVersion, osImage, kubeletVersion, … */
  readonly nodeInfo: Readonly<Record<string, string>>;
  /** Without it nothing is known of the machine, and no pod is evicted for its memory. */
  readonly machineUsage?: () => MachineUsage;
  /** Asked when the agent is to end: whether the whole machine goes down, so that its pods end in good order. Default: never. */
  readonly isMachineStopping?: () => Promise<boolean>;
  /** When the node ends pods for its own sake. Absent: never. */
  readonly eviction?: EvictionPolicy;
  readonly timing: KubeletTiming;
  /** Where this node reaches a ClusterIP: the inverse side of its proxy's addresses. */
  readonly serviceAddress: (clusterIP: string) => string;
  /** Default: the embedded one in `dataDirectory`, with plain processes. */
  readonly runtime?: Runtime;
}

export interface KubeletTiming {
  /** Of the node's Lease: how long a silent node is believed to live. */
  readonly leaseDurationSeconds: number;
  readonly leaseRenewMillis: number;
  /** How often the node's status is compared with what the API has. */
  readonly statusUpdateMillis: number;
  /** How often it is written although nothing has changed. */
  readonly statusReportMillis: number;
  /** How often a pod is looked at although nothing has happened. */
  readonly syncMillis: number;
  /** How often the folder of static pods is looked at. */
  readonly staticPodMillis: number;
  /** How often it is looked what the node has left, and how long pressure is told after it was over. */
  readonly evictionMillis: number;
  readonly evictionPressureMillis: number;
  /** The wait after a pod could not be brought forward (no ConfigMap, a full disk). */
  readonly podSyncRetryMillis: number;
  /** First and longest wait after a status could not be written. */
  readonly podStatusRetryMillis: number;
  readonly podStatusRetryMaxMillis: number;
  readonly restartBackoff: BackoffLimits;
  readonly imagePullBackoffMillis: number;
  readonly imagePullBackoffMaxMillis: number;
}

/** The real kubelet's times. */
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

/** A node that tells of itself often enough to be missed within seconds: for a LAN and for demonstrations. */
export const fastKubeletTiming: KubeletTiming = {
  ...defaultKubeletTiming,
  leaseDurationSeconds: 10,
  // Four renewals within the fast profile's grace: one that is lost or late costs no node.
  leaseRenewMillis: 1_000,
  statusUpdateMillis: 2_000,
  staticPodMillis: 2_000,
  podSyncRetryMillis: 2_000,
  restartBackoff: { initialMillis: 1_000, maxMillis: 60_000, resetMillis: 120_000 },
};
