/**
 * Stops the sandboxes that the kubelet cannot adopt, before it starts. It then replaces them once, as after a reboot.
 * Each condition ends with the sandbox, so an interrupted run can be repeated.
 */

import { decodeUtf8 } from '../../base/bytes.ts';
import { readFileIfExists } from '../../kubelet/runtime/files.ts';
import type { StoredSandbox } from '../../kubelet/runtime/records.ts';
import type { PodSandbox, Runtime, RuntimeContainer } from '../../kubelet/runtime/runtime.ts';
import { removePodDirectory } from '../../kubelet/volumes/removal.ts';
import type { Platform } from '../../platform/platform.ts';

/** The pod's own grace period is unknown, because the API server may be down. This is the default of Kubernetes. */
const graceMillis = 30_000;

export interface AgentDirectories {
  readonly directory: string;
  /** A directory of memory-backed volumes that the agent no longer uses, if one is left. */
  readonly abandonedMemory: string | undefined;
}

/** Rejects with RuntimeError or DiskError. */
export async function stopOutdatedPods(
  platform: Platform,
  runtime: Runtime,
  directories: AgentDirectories,
): Promise<void> {
  const [sandboxes, containers] = await Promise.all([runtime.listPodSandbox(), runtime.listContainers()]);
  const stopIfOutdated = async (sandbox: PodSandbox): Promise<void> => {
    const own = containers.filter(({ sandboxId }) => sandboxId === sandbox.id);
    const reason = await findReason(platform, sandbox, own, directories);
    if (reason === undefined) return;
    const { namespace, name } = sandbox.config;
    platform.logger.info('restarting a pod that this agent cannot adopt', {
      pod: `${namespace}/${name}`,
      reason,
    });
    const running = own.filter(({ state }) => state === 'Running');
    await Promise.all(running.map(({ id }) => runtime.stopContainer(id, graceMillis)));
    await runtime.stopPodSandbox(sandbox.id);
  };
  await Promise.all(sandboxes.filter(({ state }) => state === 'Ready').map(stopIfOutdated));
  if (directories.abandonedMemory !== undefined)
    await removePodDirectory(platform, directories.abandonedMemory);
}

async function findReason(
  { disk }: Platform,
  { id, config }: PodSandbox,
  containers: readonly RuntimeContainer[],
  { directory, abandonedMemory }: AgentDirectories,
): Promise<string | undefined> {
  // Releases before 0.3.0 left out the settings that they did not support, and then started no container.
  if (containers.length === 0) return 'it has no container yet, and its sandbox may lack settings';
  // Releases before 0.5.0 used /dev/shm on every host, and 0.5.0 and 0.6.0 the data directory on some.
  if (abandonedMemory !== undefined && (await disk.exists(`${abandonedMemory}/${config.uid}`)))
    return `its tokens and other memory-backed volumes are in ${abandonedMemory}`;
  const state = await readFileIfExists(disk, `${directory}/pods/${id}/state.json`);
  const stored = state === undefined ? [] : (JSON.parse(decodeUtf8(state)) as StoredSandbox).containers;
  // The first release mounted the tools elsewhere.
  const lacksTools = stored.some(
    ({ place }) => place?.boundingSet !== undefined && place.toolsPath === undefined,
  );
  return lacksTools ? 'its containers lack the tools for exec' : undefined;
}
