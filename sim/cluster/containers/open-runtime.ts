import { EmbeddedRuntime } from '../../../src/kubelet/runtime/embedded-runtime.ts';
import { defaultPath } from '../../../src/kubelet/runtime/images/manifest.ts';
import { LoopbackNetwork } from '../../../src/kubelet/runtime/loopback-network.ts';
import type { Runtime } from '../../../src/kubelet/runtime/runtime.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { NodeContainers } from './node-containers.ts';
import type { SimulatedImages } from './simulated-images.ts';
import { SimulatedIsolation } from './simulated-isolation.ts';

interface SimulatedRuntimeOptions {
  readonly directory: string;
  readonly podCidr: string;
  readonly containers: NodeContainers;
  readonly images: SimulatedImages;
}

/** Opens the real embedded runtime, with simulated images and isolation. */
export async function openSimulatedRuntime(
  platform: Platform,
  { directory, podCidr, containers, images }: SimulatedRuntimeOptions,
): Promise<Runtime> {
  const addresses = await LoopbackNetwork.open(platform.disk, `${directory}/addresses`, podCidr);
  return await EmbeddedRuntime.open(platform, {
    directory,
    network: {
      // Host ports need no forwarding, because containers listen on them directly.
      attach: (uid) => addresses.attach(uid, []),
      detach: (uid) => addresses.detach(uid),
      list: () => addresses.list(),
    },
    isolation: new SimulatedIsolation(platform, containers),
    images: images.open(platform.clock),
    programPath: defaultPath,
  });
}
