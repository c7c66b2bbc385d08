import type { ResourceList } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Service } from '../../api/types/service.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import type { EventRecorder } from '../../client/event-recorder.ts';
import type { Lister } from '../../client/informer.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ImageAccess } from '../credentials/image-access.ts';
import type { DeviceManager } from '../devices/manager.ts';
import type { DiskGuard } from '../eviction/disk-guard.ts';
import type { KubeletTiming } from '../kubelet-options.ts';
import type { NodeCgroups } from '../node/cgroups.ts';
import type { Runtime, RuntimeVersion } from '../runtime/runtime.ts';
import type { LazyCsi } from '../volumes/csi/lazy-csi.ts';
import type { PodLayout } from '../volumes/pod-layout.ts';
import type { FindPortUser, PodAdmission } from './admission.ts';
import type { PodNetworkPolicies } from './network-policies.ts';
import type { NodeObjects } from './objects.ts';
import type { DnsHealth } from '../node/dns-health.ts';
import type { CopyHold } from './copy-hold.ts';
import type { ClusterDns } from './sandbox-config.ts';
import type { UserNamespaces } from './user-namespaces.ts';
import type { UsedDirectories } from '../volumes/used-directories.ts';

/** The dependencies that all pod workers of a node share. */
export interface PodWorkerContext {
  readonly platform: Platform;
  readonly pods: ResourceClient<Pod>;
  readonly objects: NodeObjects;
  readonly csi: LazyCsi | undefined;
  readonly devices: DeviceManager | undefined;
  /** The node's capacity. */
  readonly capacity: ResourceList;
  readonly admission: PodAdmission;
  readonly copyHoldFor: (pod: Pod) => CopyHold | undefined;
  /** The UIDs of the pods whose sandboxes are being created. */
  readonly creatingSandboxes: Set<string>;
  readonly services: Lister<Service>;
  readonly events: EventRecorder;
  readonly runtime: Runtime;
  readonly images: ImageAccess;
  /** Undefined if the kubelet has no root directory in which add-ons would look. */
  readonly layout: PodLayout | undefined;
  readonly runtimeName: string;
  /** Undefined if the node manages no cgroups above its containers. */
  readonly cgroups: NodeCgroups | undefined;
  readonly unenforced: RuntimeVersion['unenforced'];
  readonly features: RuntimeVersion['features'];
  readonly userNamespaces: UserNamespaces;
  readonly allowedUnsafeSysctls: readonly string[] | undefined;
  readonly findPortUser: FindPortUser | undefined;
  readonly hostIP: string;
  readonly clusterDns: ClusterDns | undefined;
  readonly dnsHealth: DnsHealth | undefined;
  readonly networkPolicies: PodNetworkPolicies | undefined;
  readonly resolvConf: string | undefined;
  readonly serviceAddress: (clusterIP: string) => string;
  /**
   * The roots of the per-pod directories, which are named by UID. Files under `memory` are never written to
   * disk.
   */
  readonly directories: { readonly disk: string; readonly memory: string };
  readonly filesMayVanish: boolean | undefined;
  readonly memoryRisk: string | undefined;
  readonly usedDirectories: UsedDirectories;
  readonly diskGuard?: Pick<DiskGuard, 'admit' | 'isShort'> | undefined;
  readonly timing: KubeletTiming;
}
