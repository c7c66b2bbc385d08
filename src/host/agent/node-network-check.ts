import type { ProxyChoice } from '../../cluster/agent/proxy-mode.ts';
import { hasExternalCni, type ClusterNetwork } from '../../cluster/cluster-network.ts';
import type { PodNetworkBackend } from '../../kubelet/network/backend.ts';
import { usageError } from '../options.ts';
import type { RuntimeName } from '../runtime/runtime-name.ts';

export interface NodeNetworkOptions {
  readonly runtime?: RuntimeName;
  readonly proxy?: ProxyChoice;
  readonly podNetworkBackend?: PodNetworkBackend;
}

/** Checks that a node with these settings can be part of a cluster with `network`. @throws UserError */
export function checkNodeNetwork(
  network: ClusterNetwork | undefined,
  { runtime, proxy = 'auto', podNetworkBackend = 'auto' }: NodeNetworkOptions,
  isRoot = process.getuid?.() === 0,
): void {
  const check = (setting: string, conflicts: readonly (string | false)[]): void => {
    const remedy = [...conflicts, !isRoot && 'run this node as root'].find((one) => one !== false);
    if (remedy !== undefined) throw usageError(`the cluster has ${setting}: ${remedy}`);
  };
  if (hasExternalCni(network)) {
    check('--flannel-backend none', [
      runtime !== 'containerd' &&
        'use --runtime containerd, because the embedded runtime does not run CNI plugins',
      podNetworkBackend !== 'auto' && 'remove --pod-network-backend',
      proxy.startsWith('userspace') && `remove --proxy ${proxy}, which the pods of a CNI plugin cannot reach`,
    ]);
  }
  if (network?.disableKubeProxy === true)
    check('--disable-kube-proxy', [proxy !== 'auto' && 'remove --proxy']);
}
