/** Runs an agent on this host: prepares its files, certificates and container runtime, and calls `startAgent`. */

import { join } from 'node:path';

import { startAgent, type AgentAdapters } from '../../cluster/agent/agent.ts';
import type { ProxyMode } from '../../cluster/agent/network.ts';
import { proxyComponent } from '../../cluster/settings.ts';
import { OsDatagrams } from '../../platform/os/net/os-datagrams.ts';
import type { Platform } from '../../platform/platform.ts';
import { createComponentPlatform, withDirectoryLocked } from '../component.ts';
import { isMachineStopping } from '../machine-stopping.ts';
import { readMachineUsage } from '../machine-usage.ts';
import { describeMachine, memoryDirectoryFor } from '../machine.ts';
import { finishRenewals } from '../pki/certificates.ts';
import { nodeCertificateFiles } from '../pki/node-certificate-files.ts';
import { checkPortsFree } from '../ports.ts';
import { openContainerd, type RuntimeChoice } from '../runtime/agent-runtime.ts';
import { updateCniPodCidr } from '../runtime/cni-pod-cidr.ts';
import { cleanUpNode, stopPods } from '../runtime/node-cleanup.ts';
import { containerdNode, openNodeRuntime } from '../runtime/node-runtime.ts';
import type { AgentConfig } from '../supervisor/cluster-plan.ts';
import { ensureAgentId, updateAgentConfig } from './open-agent.ts';
import { upstreamServers } from './upstream-dns.ts';

/** The options that agent.json does not store, so that they can change at each start. */
export type AgentStartOptions = RuntimeChoice & { readonly proxy: ProxyMode };

/** Runs the agent in `directory` until `signal` aborts. @throws UserError */
export async function runAgent(
  directory: string,
  config: AgentConfig,
  options: AgentStartOptions,
  signal: AbortSignal,
): Promise<void> {
  const { nodeName, pkiDirectory } = config;
  finishRenewals(pkiDirectory);
  const platform = await createComponentPlatform(nodeName, pkiDirectory);
  const proxyIdentity = await createComponentPlatform(nodeName, join(pkiDirectory, proxyComponent));
  // Two agents with one data directory would stop each other's pods.
  await withDirectoryLocked(platform, directory, async () => {
    // Check the port first, so that an agent that cannot listen leaves its data unchanged.
    await checkPortsFree([config.kubeletListen], 'change it in agent.json');
    const adapters: AgentAdapters = {
      ...runtimeAdapters(platform, directory, config, options),
      dataDirectory: directory,
      proxyIdentity,
      machine: {
        ...describeMachine(directory),
        ...memoryDirectoryFor(directory),
        machineUsage: readMachineUsage,
        isMachineStopping,
      },
      proxyMode: options.proxy,
      datagrams: new OsDatagrams(),
      upstreamDnsServers: upstreamServers,
      opensTunnels: true,
      certificates: nodeCertificateFiles(pkiDirectory),
      agentId: () => ensureAgentId(directory),
      saveApiServers: (apiServers) => updateAgentConfig(directory, config, { apiServers }),
      checkStaticPod: async (manifest) =>
        (await import('../../kubelet/pod/static-pod-validation.ts')).checkStaticPod(manifest),
    };
    await startAgent(platform, config, adapters, signal);
  });
}

function runtimeAdapters(
  platform: Platform,
  directory: string,
  config: AgentConfig,
  options: RuntimeChoice,
): Pick<AgentAdapters, 'openContainerd' | 'openEmbeddedRuntime' | 'stopPods' | 'changePodCidr'> {
  const runtime = options.runtime ?? config.runtime ?? 'embedded';
  return {
    async openContainerd() {
      const node = { nodeName: config.nodeName, dataDirectory: directory, hostIP: config.kubeletListen.host };
      const containerd = await openContainerd(platform, { ...options, runtime }, node);
      return containerd && containerdNode(containerd);
    },
    openEmbeddedRuntime: (podCidr, network) =>
      openNodeRuntime(platform, { directory, podCidr, choice: runtime, network }),
    stopPods: (podCidr) =>
      cleanUpNode(directory, { ...config, podCidr }, options.containerRuntimeEndpoint, stopPods),
    changePodCidr(previous, podCidr) {
      if (runtime === 'containerd' || runtime === 'auto')
        updateCniPodCidr(platform.logger, previous, podCidr);
      updateAgentConfig(directory, config, { podCidr });
    },
  };
}
