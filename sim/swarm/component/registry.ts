import type { Component } from './component.ts';
import { accessControlComponent } from './components/access-control.ts';
import { addressKeeperComponent } from './components/address-keeper.ts';
import { apiQuota } from './components/api-quota.ts';
import { apiAggregation, apiAllocation, apiStorage } from './components/api-storage.ts';
import { apiWebhooks } from './components/api-webhooks.ts';
import { attachDetachComponent } from './components/attach-detach.ts';
import { autoscalerComponent } from './components/autoscaler.ts';
import { certificatesComponent } from './components/certificates.ts';
import { claimProtectionComponent } from './components/claim-protection.ts';
import { cronJobComponent } from './components/cronjob.ts';
import { daemonSetComponent } from './components/daemonset.ts';
import { deploymentComponent } from './components/deployment.ts';
import { disruptionComponent } from './components/disruption.ts';
import { dnsSettingsComponent } from './components/dns-settings.ts';
import { endpointsComponent } from './components/endpoints.ts';
import { expiryComponent } from './components/expiry.ts';
import { fencingComponent } from './components/fencing.ts';
import { garbageCollectorComponent } from './components/garbage-collector.ts';
import { jobComponent } from './components/job.ts';
import { keyspaceComponent } from './components/keyspace.ts';
import { keyRotation } from './components/key-rotation.ts';
import { kubeletDevicesComponent } from './components/kubelet-devices.ts';
import { kubeletDiskComponent } from './components/kubelet-disk.ts';
import { kubeletImagesComponent } from './components/kubelet-images.ts';
import { kubeletVolumesComponent } from './components/kubelet-volumes.ts';
import { kubeletComponent } from './components/kubelet.ts';
import { namespaceComponent } from './components/namespace.ts';
import { nodeIpamComponent } from './components/node-ipam.ts';
import { nodeLifecycleComponent } from './components/node-lifecycle.ts';
import { podEvictionComponent } from './components/pod-eviction.ts';
import { proberComponent } from './components/prober.ts';
import { proxyComponent } from './components/proxy.ts';
import { raftComponent } from './components/raft.ts';
import { replicaSetComponent } from './components/replicaset.ts';
import { resourceClaimComponent } from './components/resource-claim.ts';
import { resourceQuotaComponent } from './components/resource-quota.ts';
import { restoreHoldComponent } from './components/restore-hold.ts';
import { revocation } from './components/revocation.ts';
import { schedulerComponent, schedulerQueueComponent } from './components/scheduler.ts';
import { serviceLbComponent } from './components/service-lb.ts';
import { statefulSetComponent } from './components/statefulset.ts';
import { storeHistoryComponent } from './components/store-history.ts';
import { virtualIpComponent } from './components/virtual-ip.ts';
import { volumeBinderComponent } from './components/volume-binder.ts';

/** The components that `--scope component` runs in turn. */
export const components: readonly Component[] = [
  // Workload controllers.
  replicaSetComponent,
  deploymentComponent,
  statefulSetComponent,
  daemonSetComponent,
  jobComponent,
  cronJobComponent,
  disruptionComponent,
  resourceClaimComponent,
  autoscalerComponent,
  // Other controllers.
  accessControlComponent,
  certificatesComponent,
  claimProtectionComponent,
  expiryComponent,
  nodeLifecycleComponent,
  nodeIpamComponent,
  podEvictionComponent,
  attachDetachComponent,
  volumeBinderComponent,
  endpointsComponent,
  serviceLbComponent,
  garbageCollectorComponent,
  namespaceComponent,
  resourceQuotaComponent,
  // The scheduler.
  schedulerComponent,
  schedulerQueueComponent,
  // The kubelet and the proxy.
  kubeletComponent,
  kubeletVolumesComponent,
  kubeletDevicesComponent,
  kubeletImagesComponent,
  kubeletDiskComponent,
  proxyComponent,
  // The API server and credentials.
  apiStorage,
  apiAllocation,
  apiQuota,
  apiAggregation,
  apiWebhooks,
  revocation,
  restoreHoldComponent,
  keyRotation,
  // The network between hosts.
  virtualIpComponent,
  addressKeeperComponent,
  proberComponent,
  fencingComponent,
  dnsSettingsComponent,
  // The store.
  raftComponent,
  keyspaceComponent,
  storeHistoryComponent,
];
