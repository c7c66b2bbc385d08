import { join, resolve } from 'node:path';

import { Option } from 'commander';
import type { Command } from 'commander';

import type { ApiClient } from '../../client/api-client.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { runTogether } from '../../client/run-together.ts';
import { defaultEvictionThresholds, sharedEvictionThresholds } from '../../kubelet/eviction/eviction.ts';
import { Kubelet } from '../../kubelet/kubelet.ts';
import { runContained } from '../../platform/containment.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { mapServiceAddress } from '../../proxy/service-address.ts';
import { ServiceProxy } from '../../proxy/service-proxy.ts';
import { openAgentNetwork, proxyModes } from '../../cluster/agent/network.ts';
import type { ProxyMode } from '../../cluster/agent/network.ts';
import { openContainerd } from '../../host/runtime/agent-runtime.ts';
import type { RuntimeChoice } from '../../host/runtime/agent-runtime.ts';
import { finishRenewals } from '../../host/pki/certificates.ts';
import { UserError } from '../../base/user-error.ts';
import { proxyComponent } from '../../host/supervisor/cluster-plan.ts';
import type { AgentConfig } from '../../host/supervisor/cluster-plan.ts';
import { createComponentPlatform, runUntilSignal, withDirectoryLocked } from '../../host/component.ts';
import { timingOf } from '../../cluster/timing.ts';
import { updateCniPodCidr } from '../../host/runtime/cni-pod-cidr.ts';
import { endNode, stopPods } from '../../host/runtime/node-cleanup.ts';
import { keepAgent, KnownServers } from '../../cluster/agent/maintenance.ts';
import { keepNode, type KeptNode } from '../../cluster/agent/node-registration.ts';
import { keepTunnels } from '../../cluster/agent/tunnels.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { ensureAgentId, isLoopbackCidr } from '../../cluster/agent/node-claim.ts';
import { writeUnit } from '../../host/systemd.ts';
import { openAgent, updateAgentConfig, type AgentOptions } from '../../host/agent/open-agent.ts';
import { readMachineUsage } from '../../host/machine-usage.ts';
import { isMachineStopping } from '../../host/machine-stopping.ts';
import { describeMachine, memoryDirectoryFor } from '../../host/machine.ts';
import { checkPortsFree } from '../../host/ports.ts';
import { containerdNode, openNodeRuntime } from '../../host/runtime/node-runtime.ts';
import { runtimeChoices } from '../../host/runtime/runtime-name.ts';

/** What the flags choose anew at each start. */
type AgentChoices = RuntimeChoice & { readonly proxy: ProxyMode };

/** `drydock agent`: one worker host: kubelet and proxy. */
export function addAgentCommand(program: Command): void {
  program
    .command('agent')
    .description('run one worker host: kubelet (runs pods) and proxy (routes Services)')
    .option('--server <url>', 'any server of the cluster: https://HOST:6443; needed once, as the token is')
    .option('--token <token>', 'what `drydock token create` has printed')
    .option(
      '--data-dir <dir>',
      'its data (default /var/lib/drydock/agent as root, a folder in the home otherwise)',
    )
    .option('--name <name>', 'of the node (default: that of this machine)')
    .option('--advertise-address <ip>', 'where API servers reach it (default: the address of this machine)')
    .option('--port <port>', "of the kubelet's API", '10250')
    .addOption(
      new Option(
        '--runtime <name>',
        'what runs its containers: containerd, or the agent itself, as far apart as the host allows (embedded) or as this says; auto: containerd where one answers (default: embedded)',
      ).choices(runtimeChoices),
    )
    .option(
      '--container-runtime-endpoint <socket>',
      'where containerd listens (default: $CONTAINER_RUNTIME_ENDPOINT, then the usual places)',
    )
    .addOption(
      new Option(
        '--proxy <mode>',
        'who routes Services; auto: the kernel where pods have addresses of their own and nftables may be used, else the agent',
      )
        .choices(proxyModes)
        .default('auto'),
    )
    .option('--systemd', 'write a unit that runs it with the host, instead of running it now')
    .addHelpText(
      'after',
      `
Examples:
  A new node; \`drydock token create\` on a server prints this line:
    drydock agent --server https://10.0.0.1:6443 --token abcdef.0123456789abcdef.5f3a…
  Again after a restart (who it is, it knows):
    drydock agent
  Restart an agent of \`drydock up\` that was stopped:
    drydock agent --data-dir .drydock/agent-1
  Run its pods with containerd:
    drydock agent --runtime containerd`,
    )
    .action(
      async (
        options: AgentOptions & AgentChoices & { readonly dataDir?: string; readonly systemd?: boolean },
      ) => {
        const directory = resolve(options.dataDir ?? defaultDataDirectory('agent'));
        const config = await openAgent(directory, options);
        if (options.systemd === true) {
          writeUnit('agent', directory, flagsOf(options));
          return;
        }
        await runUntilSignal((signal) => runAgent(directory, config, options, signal));
      },
    );
}

/** What agent.json does not keep, as it was said. */
function flagsOf({ runtime, containerRuntimeEndpoint, proxy }: AgentChoices): readonly string[] {
  const flags = {
    '--runtime': runtime,
    '--container-runtime-endpoint': containerRuntimeEndpoint,
    '--proxy': proxy,
  };
  return Object.entries(flags).flatMap(([flag, value]) => (value === undefined ? [] : [flag, value]));
}

/** Runs an agent until `signal` aborts. */
export async function runAgent(
  directory: string,
  config: AgentConfig,
  choice: AgentChoices,
  signal: AbortSignal,
): Promise<void> {
  finishRenewals(config.pkiDirectory);
  const platform = await createComponentPlatform(config.nodeName, config.pkiDirectory);
  const servers = new KnownServers(config.apiServers);
  const clientOf = (own: Platform): ApiClient =>
    createApiClient(own, {
      servers: () => servers.all,
      tls: 'mutual',
      userAgent: `drydock-agent/${config.nodeName}`,
    });
  const client = clientOf(platform);
  const proxyClient = clientOf(
    await createComponentPlatform(config.nodeName, join(config.pkiDirectory, proxyComponent)),
  );
  // Two agents on one folder would each end the pods of the other.
  await withDirectoryLocked(platform, directory, async () => {
    // Before anything of the node is opened: an agent that cannot serve leaves its data as it was.
    await checkPortsFree([config.kubeletListen], 'change it in agent.json');
    const clients = { node: client, proxy: proxyClient };
    const { nodeName, kubeletListen } = config;
    const node: KeptNode = {
      run: (podCidr, ended) => runNode(platform, clients, directory, { ...config, podCidr }, choice, ended),
      stopPods: (podCidr) =>
        endNode(directory, { ...config, podCidr }, choice.containerRuntimeEndpoint, stopPods),
      changePodCidr(previous, podCidr) {
        const runtime = choice.runtime ?? config.runtime;
        if (runtime === 'containerd' || runtime === 'auto')
          updateCniPodCidr(platform.logger, previous, podCidr);
        updateAgentConfig(directory, config, { podCidr });
      },
    };
    const runRegistered = (ended: AbortSignal): Promise<void> => {
      const { podCidr } = config;
      if (isPlanned(config)) return node.run(podCidr, ended);
      const claim = { nodeName, agentId: ensureAgentId(directory), address: kubeletListen.host, podCidr };
      return keepNode(platform, client, claim, node, ended);
    };
    const runTunnels = (ended: AbortSignal): Promise<void> =>
      keepTunnels(platform, { servers: () => servers.all, kubelet: kubeletListen }, ended);
    const runRenewals = (ended: AbortSignal): Promise<void> =>
      keepAgent(platform, clients, { directory, config, servers }, ended);
    const tasks = [
      runRegistered,
      (ended: AbortSignal) => runContained(platform, 'tunnels', runTunnels, ended),
      (ended: AbortSignal) => runContained(platform, 'keep-agent', runRenewals, ended),
    ];
    try {
      await runTogether(tasks, signal);
    } catch (error) {
      throw error instanceof NetworkError ? new UserError(error.message, { cause: error }) : error;
    }
  });
}

/** Whether the agent is in a cluster of `drydock up` or `drydock init`, which plans node names and pod CIDRs itself. */
function isPlanned({ serviceCidr }: AgentConfig): boolean {
  return isLoopbackCidr(serviceCidr);
}

/** Runs everything that depends on the pod CIDR, until `signal` aborts: network, runtime, kubelet and proxy. */
async function runNode(
  platform: Platform,
  { node: client, proxy: proxyClient }: { readonly node: ApiClient; readonly proxy: ApiClient },
  directory: string,
  config: AgentConfig,
  choice: AgentChoices,
  signal: AbortSignal,
): Promise<void> {
  const relayAddress = (clusterIP: string): string =>
    mapServiceAddress(clusterIP, config.serviceCidr, config.serviceBlock);
  const { podCidr, runtime: kept = 'embedded' } = config;
  const wanted = { ...choice, runtime: choice.runtime ?? kept };
  const containerd = await openContainerd(platform, wanted, {
    nodeName: config.nodeName,
    dataDirectory: directory,
    hostIP: config.kubeletListen.host,
  });
  const network = await openAgentNetwork(platform, {
    ...config,
    nodeAddress: config.kubeletListen.host,
    proxy: choice.proxy,
    serviceAddress: relayAddress,
    client: proxyClient,
  });
  const node =
    containerd === undefined
      ? await openNodeRuntime(platform, {
          directory,
          podCidr,
          choice: wanted.runtime,
          network: network.pods,
        })
      : containerdNode(containerd);
  const kubelet = new Kubelet(platform, {
    ...node,
    nodeName: config.nodeName,
    client,
    listen: config.kubeletListen,
    advertise: config.kubeletListen,
    tls: 'mutual',
    podCidr,
    registerNode: isPlanned(config),
    dataDirectory: directory,
    ...describeMachine(directory),
    reserved: config.reserved,
    machineUsage: readMachineUsage,
    isMachineStopping,
    // A node on a loopback address shares a personal machine, so it uses other thresholds.
    eviction: {
      ...config.eviction,
      hard: {
        ...(config.kubeletListen.host.startsWith('127.')
          ? sharedEvictionThresholds
          : defaultEvictionThresholds),
        ...config.eviction?.hard,
      },
    },
    staticPods: {
      directory: join(directory, 'manifests'),
      check: async (manifest) =>
        (await import('../../kubelet/pod/static-pod-validation.ts')).checkStaticPod(manifest),
    },
    ...memoryDirectoryFor(directory),
    timing: timingOf[config.failover].kubelet,
    // With a pod network, nftables routes the ClusterIPs. Only the userspace proxy listens on the loopback.
    serviceAddress: network.pods === undefined ? relayAddress : (clusterIP) => clusterIP,
    // Containers with a network of their own do not reach the node's loopback.
    ...(network.dns !== undefined &&
      (network.pods !== undefined || containerd === undefined) && { clusterDns: network.dns }),
  });
  const proxy = new ServiceProxy(platform, {
    client: proxyClient,
    nodeName: config.nodeName,
    backend: network.backend,
    usesTopology: true,
    healthCheckHost: config.kubeletListen.host,
  });
  await runTogether([(ended) => kubelet.run(ended), (ended) => proxy.run(ended), ...network.tasks], signal);
}
