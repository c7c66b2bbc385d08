import { join } from 'node:path';

import { HostLogs } from '../../kubelet/runtime/host-logs.ts';
import type { Runtime } from '../../kubelet/runtime/runtime.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { openLeftoverNetwork } from '../../cluster/agent/network.ts';
import { containerdLogDirectory, openContainerd } from './agent-runtime.ts';
import { findLogRoot } from './log-root.ts';
import type { AgentConfig } from '../supervisor/cluster-plan.ts';
import { openNodeRuntime } from './node-runtime.ts';

/**
 * Removes what outlives the stopped agent in `directory`: its pods and its network configuration on this
 * host. `endpoint` is the containerd socket, if it is not a standard one. `cleanUp` is applied to each
 * runtime.
 */
export async function cleanUpNode(
  directory: string,
  config: AgentConfig,
  endpoint: string | undefined,
  cleanUp: (runtime: Runtime) => Promise<void> = removePods,
): Promise<void> {
  const { mode, nodeName, podCidr, kubeletListen } = config;
  const platform = createOsPlatform({ hostname: nodeName });
  const logRoot = findLogRoot({ mode }, platform.logger);
  // The agent may have used containerd in an earlier run, so clean it up whenever it is available.
  const containerd = await openContainerd(
    platform,
    { runtime: 'auto', ...(endpoint !== undefined && { containerRuntimeEndpoint: endpoint }) },
    { nodeName, dataDirectory: directory, hostIP: kubeletListen.host, logRoot },
  );
  if (containerd !== undefined) await cleanUp(containerd);
  // If containerd is already gone, only the agent's records identify the logs that it wrote.
  else if (cleanUp === removePods && logRoot !== undefined)
    await new HostLogs(platform, logRoot).removeRecorded(join(directory, containerdLogDirectory));
  const network = await openLeftoverNetwork(platform, config, directory);
  const { runtime } = await openNodeRuntime(platform, {
    directory,
    podCidr,
    choice: 'auto',
    logRoot,
    network: network?.pods,
  });
  await cleanUp(runtime);
  await network?.remove();
}

/** Removes this node's pods. The runtime lists only those, because several nodes may share one containerd. */
export async function removePods(runtime: Runtime): Promise<void> {
  const sandboxes = await runtime.listPodSandbox();
  await Promise.all(sandboxes.map(({ id }) => runtime.removePodSandbox(id)));
  await runtime.shutdown();
}

/** Stops the pods but keeps their logs and restart counts, so that the next kubelet treats them as after a reboot. */
export async function stopPods(runtime: Runtime): Promise<void> {
  const sandboxes = await runtime.listPodSandbox();
  await Promise.all(sandboxes.map(({ id }) => runtime.stopPodSandbox(id)));
  await runtime.shutdown();
}
