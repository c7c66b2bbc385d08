import { EmbeddedRuntime } from '../../../src/kubelet/runtime/embedded-runtime.ts';
import { defaultPath } from '../../../src/kubelet/runtime/images/manifest.ts';
import { LoopbackNetwork } from '../../../src/kubelet/runtime/loopback-network.ts';
import type { Runtime } from '../../../src/kubelet/runtime/runtime.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { SimulatedImages } from './simulated-images.ts';
import { SimulatedIsolation, type IsolatedContainers } from './simulated-isolation.ts';
import type { Cloud } from '../cloud/cloud.ts';
import type { PodNetwork } from '../../../src/kubelet/runtime/pod-network.ts';

interface SimulatedRuntimeOptions {
  readonly directory: string;
  readonly podCidr: string;
  readonly containers: IsolatedContainers;
  readonly images: Pick<SimulatedImages, 'open'>;
  readonly cloud: Cloud | undefined;
  readonly limitAddresses?: (network: PodNetwork) => PodNetwork;
  readonly logRoot?: string | undefined;
}

/** Opens the real embedded runtime, with simulated images and isolation. */
export async function openSimulatedRuntime(
  platform: Platform,
  {
    directory,
    podCidr,
    containers,
    images,
    cloud,
    logRoot,
    limitAddresses = (same) => same,
  }: SimulatedRuntimeOptions,
): Promise<Runtime> {
  const addresses = await LoopbackNetwork.open(platform.disk, `${directory}/addresses`, podCidr);
  const network = limitAddresses({
    // Host ports need no forwarding, because containers listen on them directly.
    attach: (uid) => addresses.attach(uid, []),
    detach: (uid) => addresses.detach(uid),
    list: () => addresses.list(),
  });
  return await EmbeddedRuntime.open(platform, {
    directory,
    network: cloud?.isManaged === true ? withManagedTimes(network, cloud, platform) : network,
    isolation: new SimulatedIsolation(platform, containers),
    images: images.open(platform.clock),
    programPath: defaultPath,
    logRoot,
  });
}

/** Makes sandboxes take time. */
function withManagedTimes(network: PodNetwork, cloud: Cloud, { clock }: Platform): PodNetwork {
  return {
    ...network,
    async attach(uid, hostPorts) {
      await clock.sleep(cloud.sampleMillis('createSandbox'));
      return network.attach(uid, hostPorts);
    },
    async detach(uid) {
      await clock.sleep(cloud.sampleMillis('removeSandbox'));
      await network.detach(uid);
    },
  };
}
