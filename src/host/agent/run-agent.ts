/** Runs an agent on this host: prepares its files, certificates and container runtime, and calls `startAgent`. */

import { dirname, join } from 'node:path';
import { finished } from 'node:stream/promises';

import { equalJson } from '../../api/formats/json.ts';
import { followNodeAddress, type AddressAdapters } from '../../cluster/agent/address-change.ts';
import { startAgent, type AgentAdapters } from '../../cluster/agent/agent.ts';
import { KnownServers } from '../../cluster/agent/known-servers.ts';
import type { NodeMetadata } from '../../cluster/agent/node-metadata.ts';
import { chooseProxyMode, type ProxyChoice } from '../../cluster/agent/proxy-mode.ts';
import { hasExternalCni } from '../../cluster/cluster-network.ts';
import { HostRevocations } from '../../cluster/revocation/host-revocations.ts';
import { cpuQuotaOf, milliOf } from '../../kubelet/container/resources.ts';
import type { CredentialProvider } from '../../kubelet/credentials/providers.ts';
import type { EvictionPolicy } from '../../kubelet/eviction/eviction.ts';
import type { KubeletTiming, ShutdownGrace } from '../../kubelet/kubelet-options.ts';
import type { ImageCollection } from '../../kubelet/node/image-collector.ts';
import type { Reserved } from '../../kubelet/node/allocatable.ts';
import { defaultReservedMebibytes } from '../../kubelet/node/default-limits.ts';
import { proxyComponent } from '../../cluster/settings.ts';
import type { PodNetworkBackend } from '../../kubelet/network/backend.ts';
import { searchPath } from '../../linux/network-commands.ts';
import { runContained } from '../../platform/containment.ts';
import { DiskError } from '../../platform/errors.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { useMachineLoopback } from '../../platform/os/net/machine-loopback.ts';
import { osNamespaceSockets } from '../../platform/os/net/os-namespace-sockets.ts';
import { OsDatagrams } from '../../platform/os/net/os-datagrams.ts';
import type { Address } from '../../platform/network.ts';
import { limitYoungGeneration } from '../../platform/os/engine-limits.ts';
import type { Platform } from '../../platform/platform.ts';
import { createComponentPlatform } from '../component.ts';
import { heldVariable, holds, localHostVariable } from '../data-directory.ts';
import { DiskProbe } from '../disk-probe.ts';
import { examineFirewalls } from '../firewall/find-firewalls.ts';
import { detectAddress, isOwnAddress } from '../machine-address.ts';
import { clearShutdownRequest, readShutdownRequest } from './shutdown-request.ts';
import { isMachineStopping } from '../machine-stopping.ts';
import { readMachineUsage } from '../machine-usage.ts';
import { describeMachine, hostMemoryBytes, withHugePages } from '../machine.ts';
import { createNodeUsageReader } from '../node-usage.ts';
import { addNodeCertificateMetrics } from '../pki/certificate-metrics.ts';
import { finishRenewals } from '../pki/certificates.ts';
import { readNodeCertificate, nodeCertificateFiles } from '../pki/node-certificate-files.ts';
import { checkPortsFree } from '../ports.ts';
import { keepReservedSpace } from '../reserved-space.ts';
import { credentialIn } from '../revocation/certificate-files.ts';
import { configureContainerdHosts, openContainerd, type RuntimeChoice } from '../runtime/agent-runtime.ts';
import { updateCniPodCidr } from '../runtime/cni-pod-cidr.ts';
import { findLogRoot } from '../runtime/log-root.ts';
import { cleanUpNode, stopPods } from '../runtime/node-cleanup.ts';
import {
  chooseNodeIsolation,
  containerdNode,
  openNodeRuntime,
  reportIsolation,
} from '../runtime/node-runtime.ts';
import type { AgentConfig } from '../supervisor/cluster-plan.ts';
import type { IsolationRecord } from './isolation-record.ts';
import { acceptedIsolation, requireIsolation, runtimeOf } from './node-isolation.ts';
import { ensureAgentId, readAgentConfig, updateAgentConfig } from './open-agent.ts';
import { followClusterRanges } from './cluster-ranges.ts';
import { ensureValidClient, rejoinWithToken } from './reopen-agent.ts';
import { upstreamServers } from './upstream-dns.ts';
import { UserError } from '../../base/user-error.ts';
import { withDirectoryLocked } from '../../platform/locked-directory.ts';
import { openKubeletRoot } from './kubelet-root.ts';
import { removeAbandonedMemory } from './abandoned-memory.ts';
import { findAbandonedMemory, findLogoutRisk, openMemoryDirectory } from './memory-directory.ts';
import { nodeTrustFiles } from '../pki/node-trust-files.ts';
import { migrateDirectory } from '../files/directory-format.ts';

/** The options that agent.json does not store, so that they can change at each start. */
export type AgentStartOptions = RuntimeChoice & {
  readonly podNetworkBackend: PodNetworkBackend;
  readonly nodeExternalIp?: string;
  readonly resolvConf?: string;
  readonly providerId?: string | undefined;
  readonly credentialProviders?: readonly CredentialProvider[] | undefined;
  readonly proxy: ProxyChoice;
  readonly nodeMetadata: NodeMetadata;
  readonly maxPods?: number;
  readonly shutdownGrace: ShutdownGrace;
  readonly imageCollection: ImageCollection;
  readonly podPidsLimit?: number;
  readonly allowedUnsafeSysctls?: readonly string[];
  readonly kubeletTiming: Partial<KubeletTiming>;
  /** These two override the same keys of agent.json, resource by resource and signal by signal. */
  readonly reserved: Reserved;
  readonly eviction: EvictionPolicy;
  /** If set, the node keeps its address even if the host loses it. */
  readonly advertiseAddress?: string;
  readonly token?: string;
  readonly ownServer?: AgentAdapters['ownServer'];
  /** Replaces a client certificate that is not valid at this time. By default, the agent rejoins with `token`. */
  readonly reissueClientCertificate?: () => Promise<unknown>;
};

/** Runs the agent in `directory` until `signal` aborts. @throws UserError */
export async function runAgent(
  directory: string,
  first: AgentConfig,
  options: AgentStartOptions,
  signal: AbortSignal,
): Promise<void> {
  limitYoungGeneration();
  if (localHostVariable in process.env) useMachineLoopback();
  const { nodeName, pkiDirectory } = first;
  const { port } = first.kubeletListen;
  finishRenewals(pkiDirectory);
  const platform = await createComponentPlatform(nodeName, pkiDirectory);
  addNodeCertificateMetrics(platform, pkiDirectory);
  const proxyIdentity = await createComponentPlatform(nodeName, join(pkiDirectory, proxyComponent));
  const diskProbe = new DiskProbe(platform, 'agent', directory);
  // The probes run meanwhile. An earlier call would fail, and its backoff would delay the start.
  const serversReady =
    heldVariable in process.env && finished(process.stdin.resume(), { signal }).catch(() => {});
  const agentId = (): string => ensureAgentId(directory);
  const reissue =
    options.reissueClientCertificate ??
    (() => rejoinWithToken(readAgentConfig(directory) ?? first, options.token, agentId));
  const runAt = async (host: string, stopping: AbortSignal): Promise<void> => {
    // A connection from an earlier address gets no response, so its next request would wait for the timeout.
    for (const identity of [platform, proxyIdentity]) identity.retireConnections();
    // An earlier run at another address may have changed the pod CIDR and the list of servers.
    const { podCidr, apiServers, absentServers, fallbackServer } = readAgentConfig(directory) ?? first;
    const config = {
      ...first,
      podCidr,
      apiServers,
      absentServers,
      fallbackServer,
      kubeletListen: { host, port },
    };
    // Check the port first, so that an agent that cannot listen leaves its data unchanged.
    await checkPortsFree([config.kubeletListen], 'change --advertise-address or --kubelet-port');
    const logRoot = findLogRoot(config, platform.logger);
    const accepted = acceptedIsolation(readAgentConfig(directory) ?? first);
    const proxyMode = await chooseProxyMode(platform, {
      ...config,
      choice: options.proxy,
      weakest: accepted.proxy,
    });
    const { probed, ...runtime } = runtimeAdapters(platform, directory, config, options, {
      logRoot,
      accepted,
      opened: (found) => recordIsolation(directory, config, { ...found, proxy: proxyMode }),
    });
    // The nodes of a local cluster share the machine, and its servers run no pods.
    const hasDefaultLimits = config.registration !== 'planned';
    const reservesMemory =
      hasDefaultLimits && (options.reserved.memory ?? config.reserved?.memory) === undefined;
    const memoryRisk = findLogoutRisk();
    // A local cluster must also start in a CI job, which has no session. Its kubelets reject memory volumes instead.
    if (memoryRisk !== undefined && config.registration !== 'planned') throw new UserError(memoryRisk);
    const memoryDirectory = await openMemoryDirectory(platform, directory);
    const adapters: AgentAdapters = {
      ...runtime,
      prepareRuntime: (opened) =>
        removeAbandonedMemory(platform, opened, findAbandonedMemory(directory, memoryDirectory)),
      dataDirectory: directory,
      nodeMetadata: options.nodeMetadata,
      proxyIdentity,
      revocations: {
        host: await HostRevocations.open(platform, directory),
        readCertificate(kind) {
          const certificate = readNodeCertificate(pkiDirectory, kind);
          return certificate && credentialIn(certificate);
        },
      },
      machine: {
        ...describeMachine(directory, options.maxPods, config.capacity),
        memoryDirectory,
        filesMayVanish: true,
        memoryRisk,
        guardsDisk: true,
        logRoot,
        rootDirectory: await openKubeletRoot(platform, directory, config),
        providerId: options.providerId,
        credentialProviders:
          options.credentialProviders &&
          new (await import('../../kubelet/credentials/providers.ts')).CredentialProviders(
            platform,
            options.credentialProviders,
          ),
        machineUsage:
          localHostVariable in process.env
            ? createNodeUsageReader(config.capacity?.['memory'])
            : readMachineUsage,
        cpuQuotaMicros: declaredCpuQuotaOf(config),
        isMachineStopping,
        requestedShutdown: () => readShutdownRequest(directory),
        diskProblem: () => diskProbe.problem,
        shutdownGrace: options.shutdownGrace,
        imageCollection: options.imageCollection,
        podPidsLimit: options.podPidsLimit,
        defaultLimits: { pids: hasDefaultLimits, memory: reservesMemory },
        allowedUnsafeSysctls: options.allowedUnsafeSysctls,
        resolvConf: options.resolvConf,
      },
      kubeletTiming: options.kubeletTiming,
      ownServer: options.ownServer,
      proxyMode,
      guardsPolicies: true,
      podNetworkBackend: options.podNetworkBackend,
      // A local cluster relays the ports of its nodes to the machine's loopback address.
      externalAddress: options.nodeExternalIp ?? (localHostVariable in process.env ? '127.0.0.1' : undefined),
      datagrams: new OsDatagrams(),
      socketsIn: (namespacePath) => osNamespaceSockets(namespacePath, searchPath),
      upstreamDnsServers: (own) => upstreamServers(own, options.resolvConf),
      opensTunnels: true,
      sendsHeartbeats: true,
      certificates: nodeCertificateFiles(pkiDirectory),
      // The CA of `drydock up` cannot be rotated.
      trust: config.registration === 'planned' ? undefined : nodeTrustFiles(pkiDirectory),
      ensureValidClient: (renew) => ensureValidClient(pkiDirectory, renew, reissue),
      agentId,
      saveApiServers: (list) => updateAgentConfig(directory, config, list),
      openCsi: async (context) =>
        (await import('../../kubelet/volumes/csi/manager.ts')).openCsi({ ...context, mountsMayHang: true }),
      devicePlugins: {
        resolveCdi: async (...args) => (await import('../../kubelet/devices/cdi.ts')).resolveCdi(...args),
      },
      checkStaticPod: async (manifest) =>
        (await import('../../kubelet/pod/static-pod-validation.ts')).checkStaticPod(manifest),
    };
    const reserved = {
      ...(reservesMemory && { memory: defaultReservedMemory(directory) }),
      ...options.reserved,
    };
    await serversReady;
    await startAgent(platform, withResources(config, { ...options, reserved }), adapters, stopping).finally(
      () => probed,
    );
  };
  const servers = (): readonly Address[] => new KnownServers(readAgentConfig(directory) ?? first).all;
  const addresses: AddressAdapters = {
    async detectAddress(current) {
      if (options.advertiseAddress !== undefined) return options.advertiseAddress;
      // While its interface was down, the node may have moved to one that reaches the servers only through NAT.
      const { host } = first.kubeletListen;
      return host !== current && (await isOwnAddress(host)) ? host : await detectAddress(current, servers);
    },
    saveAddress: (host) => updateAgentConfig(directory, first, { kubeletListen: { host, port } }),
  };
  if (first.podNetwork === 'cluster' && !hasExternalCni(first.network)) {
    for (const { problem, remedy } of (await examineFirewalls({ podCidr: first.podCidr }))?.blocking ?? [])
      platform.logger.warn('a firewall drops the traffic of pods', { problem, remedy });
  }
  // Two agents with one data directory would stop each other's pods.
  await withDirectoryLocked(platform, directory, () => {
    migrateDirectory('agent', directory);
    clearShutdownRequest(directory);
    void diskProbe.run(signal);
    void keepReservedSpace(platform, 'agent', directory, signal);
    void runContained(
      platform,
      'address-ranges',
      async (each) => {
        await serversReady;
        await followClusterRanges(platform, first, servers, each);
      },
      signal,
    );
    return followNodeAddress(platform, first.kubeletListen.host, addresses, runAt, signal);
  });
}

/** A full disk must not keep the agent from starting, because the agent is what frees space. */
function recordIsolation(directory: string, config: AgentConfig, isolation: IsolationRecord): void {
  if (config.registration === 'planned' || equalJson(readAgentConfig(directory)?.isolation, isolation))
    return;
  try {
    updateAgentConfig(directory, config, { isolation });
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    new ConsoleLogger().warn('failed to record the isolation of this node', { problem: error.message });
  }
}

/** On the loopback, all nodes have the same cgroup for their pods, so none can limit it. */
function declaredCpuQuotaOf({ capacity }: AgentConfig): number | undefined {
  const millis = localHostVariable in process.env ? milliOf(capacity?.['cpu']) : undefined;
  return millis === undefined ? undefined : cpuQuotaOf(millis);
}

function defaultReservedMemory(directory: string): string {
  // These are the places from which `agentDirectoryOf` leads to `directory`.
  const servers = [dirname(directory), join(dirname(directory), 'server'), join(directory, 'server')];
  const hasServer = servers.some((each) => holds('server', each));
  return `${defaultReservedMebibytes(hostMemoryBytes(), hasServer)}Mi`;
}

function withResources(config: AgentConfig, { reserved, eviction }: AgentStartOptions): AgentConfig {
  const stored = config.eviction;
  return {
    ...config,
    reserved: withHugePages({ ...config.reserved, ...reserved }),
    eviction: {
      ...stored,
      ...eviction,
      hard: { ...stored?.hard, ...eviction.hard },
      soft: { ...stored?.soft, ...eviction.soft },
    },
  };
}

function runtimeAdapters(
  platform: Platform,
  directory: string,
  config: AgentConfig,
  options: RuntimeChoice,
  {
    logRoot,
    accepted,
    opened,
  }: {
    readonly logRoot: string | undefined;
    readonly accepted: IsolationRecord;
    readonly opened: (found: Omit<IsolationRecord, 'proxy'>) => void;
  },
): Pick<AgentAdapters, 'openContainerd' | 'openEmbeddedRuntime' | 'stopPods' | 'changePodCidr'> & {
  /** Resolves when the probe container is gone. */
  readonly probed: Promise<unknown>;
} {
  const runtime = runtimeOf(options.runtime ?? config.runtime, accepted);
  // The probe is the longest step of a start, so it runs while the node registers and sets up its network.
  const isolation =
    runtime === 'containerd' || runtime === 'auto'
      ? undefined
      : chooseNodeIsolation(platform, {
          directory,
          choice: runtime,
          cpuQuotaMicrosMax: declaredCpuQuotaOf(config),
        });
  const probed = Promise.allSettled([isolation]);
  return {
    probed,
    async openContainerd() {
      const node = {
        nodeName: config.nodeName,
        dataDirectory: directory,
        hostIP: config.kubeletListen.host,
        logRoot,
      };
      const containerd = await openContainerd(platform, { ...options, runtime }, node);
      if (containerd === undefined) return undefined;
      configureContainerdHosts(platform, directory, options.registries);
      opened({ runtime: 'containerd', lacks: [] });
      return {
        ...containerdNode(containerd),
        // A node with loopback addresses has no pod network to wait for.
        ...(config.podNetwork === 'cluster' && { checkRuntime: () => containerd.check() }),
      };
    },
    async openEmbeddedRuntime(podCidr, network) {
      const probe = isolation ?? chooseNodeIsolation(platform, { directory, choice: runtime });
      const embedded = await openNodeRuntime(platform, {
        directory,
        podCidr,
        choice: runtime,
        isolation: probe.then((choice) => {
          opened(requireIsolation(choice, runtime, accepted));
          return choice;
        }),
        registries: options.registries,
        logBounds: options.logBounds,
        network,
        // The nodes of `drydock up` share one machine, so a pod on all addresses would respond for other pods.
        exposedPods:
          network !== undefined ? undefined : config.registration === 'planned' ? 'stop' : 'confine',
        logRoot,
      });
      reportIsolation(platform, directory, embedded);
      return embedded;
    },
    async stopPods(podCidr) {
      await probed;
      await cleanUpNode(directory, { ...config, podCidr }, options.containerRuntimeEndpoint, stopPods);
    },
    changePodCidr(previous, podCidr) {
      if ((runtime === 'containerd' || runtime === 'auto') && !hasExternalCni(config.network))
        updateCniPodCidr(platform.logger, previous, podCidr);
      updateAgentConfig(directory, config, { podCidr });
    },
  };
}
