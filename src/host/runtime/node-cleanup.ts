import type { Runtime } from '../../kubelet/runtime/runtime.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { openLeftNetwork } from '../../cluster/agent/network.ts';
import { openContainerd } from './agent-runtime.ts';
import type { AgentConfig } from '../supervisor/cluster-plan.ts';
import { openNodeRuntime } from './node-runtime.ts';

/**
 * Ends what outlives the agent in `directory`, which runs no more: its pods, and all that it has made in this host's network.
 * `endpoint`: where its containerd listens, if not at a usual place. `end` is applied to each runtime.
 */
export async function endNode(
  directory: string,
  { nodeName, podCidr, podNetwork, kubeletListen }: AgentConfig,
  endpoint: string | undefined,
  end: (runtime: Runtime) => Promise<void> = endPods,
): Promise<void> {
  const platform = createOsPlatform({ hostname: nodeName });
  // An agent may have had one before: whatever is there is asked.
  const containerd = await openContainerd(
    platform,
    { runtime: 'auto', ...(endpoint !== undefined && { containerRuntimeEndpoint: endpoint }) },
    { nodeName, dataDirectory: directory, hostIP: kubeletListen.host },
  );
  if (containerd !== undefined) await end(containerd);
  const network = await openLeftNetwork(platform, { podCidr, podNetwork });
  const { runtime } = await openNodeRuntime(platform, {
    directory,
    podCidr,
    choice: 'auto',
    network: network?.pods,
  });
  await end(runtime);
  await network?.remove();
}

/** Those of this node: others may share a containerd. */
export async function endPods(runtime: Runtime): Promise<void> {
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
