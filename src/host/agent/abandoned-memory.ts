/**
 * Stops the pods whose memory-backed volumes are in a directory that the agent no longer uses, because their tokens
 * would expire there. The kubelet then replaces them, as after a reboot. An interrupted run can be repeated.
 */

import type { PodSandbox, Runtime } from '../../kubelet/runtime/runtime.ts';
import { removePodDirectory } from '../../kubelet/volumes/removal.ts';
import type { Platform } from '../../platform/platform.ts';

/** The pod's own grace period is unknown, because the API server may be down. This is the default of Kubernetes. */
const graceMillis = 30_000;

/** Rejects with RuntimeError or DiskError. */
export async function removeAbandonedMemory(
  platform: Platform,
  runtime: Runtime,
  directory: string | undefined,
): Promise<void> {
  if (directory === undefined) return;
  const stopIfAffected = async ({ id, config, state }: PodSandbox): Promise<void> => {
    if (state !== 'Ready' || !(await platform.disk.exists(`${directory}/${config.uid}`))) return;
    const pod = `${config.namespace}/${config.name}`;
    platform.logger.info('restarting a pod whose memory-backed volumes have moved', { pod, directory });
    const running = (await runtime.listContainers(id)).filter((each) => each.state === 'Running');
    await Promise.all(running.map((each) => runtime.stopContainer(each.id, graceMillis)));
    await runtime.stopPodSandbox(id);
  };
  await Promise.all((await runtime.listPodSandbox()).map(stopIfAffected));
  await removePodDirectory(platform, directory);
}
