import { EmbeddedRuntime } from '../../../src/kubelet/runtime/embedded-runtime.ts';
import type { Isolation } from '../../../src/kubelet/runtime/isolation/isolation.ts';
import { ProcessIsolation } from '../../../src/kubelet/runtime/isolation/process-isolation.ts';
import { LoopbackNetwork } from '../../../src/kubelet/runtime/loopback-network.ts';
import type { Runtime } from '../../../src/kubelet/runtime/runtime.ts';
import type { RuntimeWorld } from '../worlds.ts';

/** Opens the embedded runtime on the data directory of `world`. */
export async function openEmbedded(
  { platform, directory, programPath }: Pick<RuntimeWorld, 'platform' | 'directory' | 'programPath'>,
  fileBytesMax = 1024 * 1024,
  isolation?: Isolation,
): Promise<Runtime> {
  return await EmbeddedRuntime.open(platform, {
    directory,
    network: await LoopbackNetwork.open(platform.disk, `${directory}/addresses`, '127.20.0.0/24'),
    isolation: isolation ?? new ProcessIsolation(platform),
    programPath,
    logBounds: { fileBytesMax, filesMax: 3, lineBytesMax: 1024 },
  });
}

/** Removes all pods. They outlive the runtime that started them, so tests must clean up. */
export async function endPods(world: RuntimeWorld, isolation?: Isolation): Promise<void> {
  const runtime = await openEmbedded(world, undefined, isolation);
  for (const { id } of await runtime.listPodSandbox()) await runtime.removePodSandbox(id);
  await runtime.shutdown();
}
