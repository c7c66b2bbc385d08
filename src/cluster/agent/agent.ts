/** A worker host: kubelet, service proxy, cluster DNS and pod network. */

import { hasCopyTaint } from '../../api/nodes/copy-taint.ts';
import { heartbeatsAnnotation } from '../../api/nodes/node-state.ts';
import type { Result } from '../../base/result.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Runtime } from '../../kubelet/runtime/runtime.ts';
import { must } from '../../base/assert.ts';
import { Metrics } from '../../base/metrics.ts';
import { UserError } from '../../base/user-error.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { endpointSlices, nodes, services } from '../../client/resources.ts';
import { runWithSupport } from '../../client/run-together.ts';
import { Informers } from '../../client/shared-informer.ts';
import { defaultEvictionThresholds, sharedEvictionThresholds } from '../../kubelet/eviction/eviction.ts';
import type { KubeletOptions, KubeletTiming } from '../../kubelet/kubelet-options.ts';
import { Kubelet } from '../../kubelet/kubelet.ts';
import type { PodNetwork } from '../../kubelet/runtime/pod-network.ts';
import { runContained } from '../../platform/containment.ts';
import { DiskError, NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ProxyBackend } from '../../proxy/proxy-backend.ts';
import { mapServiceAddress } from '../../proxy/service-address.ts';
import { ServiceProxy } from '../../proxy/service-proxy.ts';
import { runWithStatusPages } from '../../proxy/status-pages.ts';
import { formatAddress } from '../address.ts';
import { apiServerSlices } from '../api-servers.ts';
import { hasExternalCni } from '../cluster-network.ts';
import { hostPortCheck, reservedAddressCheck, type ServerPorts } from '../reserved-ports.ts';
import { AgentRevocations, type AgentRevocationAdapters } from '../revocation/agent-revocations.ts';
import type { AgentSettings } from '../settings.ts';
import { timingOf } from '../timing.ts';
import { hasAddress, KnownServers, type ServerList } from './known-servers.ts';
import { runAgentMaintenance, type MaintenanceAdapters } from './maintenance.ts';
import { openAgentNetwork, type NetworkAdapters } from './network.ts';
import { applyNodeMetadata, type NodeMetadata } from './node-metadata.ts';
import { runRegisteredNode, type NodeLifecycle, type NodeWatcher } from './node-registration.ts';
import { withEventsOf } from './own-node.ts';
import { FaultReport } from './probes/fault-report.ts';
import { Prober } from './probes/prober.ts';
import { probeAnnotations } from './probes/targets.ts';
import { resetWithdrawnServers } from './server-resets.ts';
import { ServerTracker } from './server-tracker.ts';
import { maintainTunnels } from './tunnels.ts';
import { isWithdrawn } from './withdrawal.ts';

/** A pod whose status cannot be written keeps its node suspect for at most this long after a start. */
const startupMillisMax = 60_000;

/** A container runtime, and the labels and annotations that describe it on the Node. */
type NodeRuntime = Pick<
  KubeletOptions,
  'runtime' | 'cgroupDriver' | 'checkRuntime' | 'labels' | 'annotations'
>;

/** The API client of each component. `kube-proxy` also reads for the informers that the components share. */
type AgentClients = Readonly<Record<'kubelet' | 'registration' | 'kube-proxy', ApiClient>>;

interface NodeComponents {
  readonly kubelet: Kubelet;
  readonly proxy: ServiceProxy | undefined;
}

/** What an agent needs from its environment in addition to the Platform. */
export interface AgentAdapters extends NetworkAdapters, MaintenanceAdapters {
  /** A Platform that presents the client certificate of kube-proxy. */
  readonly proxyIdentity: Platform;
  /** Undefined if the agent ignores revocations. */
  readonly revocations: AgentRevocationAdapters | undefined;
  /** The configured labels and taints. If absent, the agent leaves those of an earlier start alone. */
  readonly nodeMetadata?: NodeMetadata;
  readonly machine: Pick<
    KubeletOptions,
    | 'capacity'
    | 'nodeInfo'
    | 'machineUsage'
    | 'cpuQuotaMicros'
    | 'isMachineStopping'
    | 'diskProblem'
    | 'shutdownGrace'
    | 'requestedShutdown'
    | 'imageCollection'
    | 'podPidsLimit'
    | 'defaultLimits'
    | 'allowedUnsafeSysctls'
    | 'memoryDirectory'
    | 'filesMayVanish'
    | 'memoryRisk'
    | 'guardsDisk'
    | 'logRoot'
    | 'rootDirectory'
    | 'credentialProviders'
    | 'providerId'
    | 'resolvConf'
  >;
  /** Set if a server has started this agent on its own host. */
  readonly ownServer?: ServerPorts | undefined;
  /** Replaces parts of the failover profile's timing. */
  readonly kubeletTiming?: Partial<KubeletTiming> | undefined;
  /** Whether to open tunnels through which API servers can reach the kubelet. */
  readonly opensTunnels: boolean;
  /** Whether the tunnels carry heartbeats, without which the node never becomes suspect. Defaults to false. */
  readonly sendsHeartbeats?: boolean;
  /** Returns the ID with which the agent claims its Node. It must survive restarts. */
  agentId(): string;
  /** Persists the API servers, so that the agent finds them after a restart. */
  readonly saveApiServers: (servers: ServerList) => void;
  /** Connects to containerd. Resolves with undefined if the embedded runtime is to run the pods. */
  openContainerd?(): Promise<NodeRuntime | undefined>;
  /** Opens the embedded runtime. If absent, the kubelet runs containers as plain processes. */
  openEmbeddedRuntime?(podCidr: string, network: PodNetwork | undefined): Promise<NodeRuntime>;
  /** Called with the opened runtime, before the kubelet adopts its pods. */
  readonly prepareRuntime?: (runtime: Runtime) => Promise<void>;
  readonly stopPods: NodeLifecycle['stopPods'];
  readonly changePodCidr: NodeLifecycle['changePodCidr'];
  /** Validates a static pod. It is an adapter because a real host loads the validation code only when it is needed. */
  readonly checkStaticPod: (manifest: object) => Promise<Result<Pod, string>>;
  readonly openCsi?: KubeletOptions['openCsi'];
  readonly devicePlugins?: KubeletOptions['devicePlugins'];
  /** Wraps a component's API client, so that the caller can observe it. */
  readonly observeClient?: (client: ApiClient, component: keyof AgentClients) => ApiClient;
  /** Wraps the service proxy's backend, so that the caller can observe the rules that it applies. */
  readonly observeProxy?: (backend: ProxyBackend) => ProxyBackend;
}

/**
 * Starts an agent and runs it until `signal` aborts. Resolves once it has shut down.
 *
 * @throws UserError if the agent cannot start, or if another host has claimed its node name
 */
export async function startAgent(
  platform: Platform,
  settings: AgentSettings,
  adapters: AgentAdapters,
  signal: AbortSignal,
): Promise<void> {
  const { nodeName, kubeletListen, podCidr, podNetwork } = settings;
  const { nodeMetadata, observeClient = (client) => client } = adapters;
  const servers = new KnownServers(settings);
  const tracker = new ServerTracker(platform, servers, adapters.saveApiServers);
  const clientOf = (identity: Platform): ApiClient =>
    createApiClient(identity, {
      servers: () => servers.all,
      tls: 'mutual',
      userAgent: `drydock-agent/${nodeName}`,
    });
  const [asNode, asProxy] = [
    clientOf(platform),
    clientOf({ ...adapters.proxyIdentity, metrics: proxyMetricsOf(platform) }),
  ];
  const clients: AgentClients = {
    kubelet: observeClient(asNode, 'kubelet'),
    registration: observeClient(asNode, 'registration'),
    'kube-proxy': observeClient(asProxy, 'kube-proxy'),
  };
  const revocations =
    adapters.revocations &&
    new AgentRevocations(platform, {
      ...adapters.revocations,
      settings,
      servers: () => servers.all,
      client: asNode,
      certificates: adapters.certificates,
    });
  let currentPodCidr = podCidr;
  let kubelet: Kubelet | undefined;
  let proxy: ServiceProxy | undefined;
  const onCreated = (created: NodeComponents): void => void ({ kubelet, proxy } = created);
  let startedAtMillis = platform.clock.monotonicMillis() + startupMillisMax;
  const isStarting = (): boolean => {
    const nowMillis = platform.clock.monotonicMillis();
    if (nowMillis < startedAtMillis && kubelet?.hasConfirmedReadiness === true && proxy?.isHealthy !== false)
      startedAtMillis = nowMillis;
    return nowMillis < startedAtMillis;
  };
  const renewPodTokens = async (): Promise<void> => kubelet?.renewPodTokens();
  const node: NodeLifecycle = {
    run: (assigned, each, watcher) =>
      runNode(
        platform,
        { clients, servers, tracker, revocations, onCreated, watcher },
        { ...settings, podCidr: assigned },
        adapters,
        each,
      ),
    stopPods: adapters.stopPods,
    changePodCidr(previous, next) {
      adapters.changePodCidr(previous, next);
      currentPodCidr = next;
    },
  };
  const runRegistered = (each: AbortSignal): Promise<void> => {
    if (settings.registration === 'planned') return node.run(podCidr, each);
    const claim = {
      nodeName,
      agentId: adapters.agentId(),
      address: kubeletListen.host,
      podCidr,
      podNetwork,
      nodeMetadata,
    };
    return runRegisteredNode(platform, clients.registration, claim, node, each);
  };
  const serverLost = (address: string, reporter: Address): void => {
    // An address that no server advertises, such as a virtual IP, may lead to the lost one.
    const isAffected = (server: Address): boolean =>
      formatAddress(server) === address || !hasAddress(servers.list.apiServers, server);
    for (const client of [asNode, asProxy]) client.leaveServers?.(isAffected, reporter);
  };
  const runTunnels = (each: AbortSignal): Promise<void> =>
    maintainTunnels(
      platform,
      {
        servers: () => servers.list.apiServers,
        absentServers: () => servers.list.absentServers ?? [],
        kubelet: kubeletListen,
        heartbeats: adapters.sendsHeartbeats === true ? { isStarting, serverLost } : undefined,
        podCidr: podNetwork === 'cluster' ? () => settings.clusterCidr ?? currentPodCidr : undefined,
      },
      each,
    );
  const runMaintenance = (each: AbortSignal): Promise<void> =>
    runAgentMaintenance(
      platform,
      { clients: { node: asNode, proxy: asProxy }, settings, servers, tracker, renewPodTokens },
      adapters,
      each,
    );
  const tasks = [(each: AbortSignal) => runContained(platform, 'agent-maintenance', runMaintenance, each)];
  if (nodeMetadata !== undefined) {
    const apply = (each: AbortSignal): Promise<void> =>
      applyNodeMetadata(platform, clients.registration, { nodeName, metadata: nodeMetadata }, each);
    tasks.push((each) => runContained(platform, 'node-metadata', apply, each));
  }
  if (revocations !== undefined) tasks.push((each) => revocations.run(each));
  if (adapters.opensTunnels) tasks.push((each) => runContained(platform, 'tunnels', runTunnels, each));
  try {
    await runWithSupport(runRegistered, tasks, signal);
  } catch (error) {
    const isHostFailure = error instanceof NetworkError || error instanceof DiskError;
    throw isHostFailure ? new UserError(error.message, { cause: error }) : error;
  }
}

class ProxyRegistry extends Metrics {}

/** Returns the registry of the service proxy and its client, which a scraper can select apart from the kubelet's. */
function proxyMetricsOf({ metrics }: Platform): Metrics | undefined {
  return metrics?.group(ProxyRegistry);
}

/** Runs everything that depends on the pod CIDR, until `signal` aborts: network, runtime, kubelet and proxy. */
async function runNode(
  platform: Platform,
  {
    clients,
    servers,
    tracker,
    revocations,
    onCreated,
    watcher,
  }: {
    readonly clients: AgentClients;
    readonly servers: KnownServers;
    readonly tracker: ServerTracker;
    readonly revocations: AgentRevocations | undefined;
    readonly onCreated: (components: NodeComponents) => void;
    readonly watcher: NodeWatcher | undefined;
  },
  settings: AgentSettings,
  adapters: AgentAdapters,
  signal: AbortSignal,
): Promise<void> {
  const { nodeName, kubeletListen, podCidr, eviction } = settings;
  const { dataDirectory, externalAddress } = adapters;
  const relayAddress = (clusterIP: string): string =>
    mapServiceAddress(clusterIP, settings.serviceCidr, settings.serviceBlock);
  // Before the network, so that an agent whose containerd is missing leaves the host unchanged.
  const containerd = await adapters.openContainerd?.();
  const informers = new Informers(clients['kube-proxy'], platform);
  const network = await openAgentNetwork(
    platform,
    {
      ...settings,
      nodeAddress: kubeletListen.host,
      serviceAddress: relayAddress,
      client: clients['kube-proxy'],
      informers,
      containerd: containerd?.runtime,
    },
    adapters,
  );
  const thresholds = settings.mode === 'single-host' ? sharedEvictionThresholds : defaultEvictionThresholds;
  const runtime = containerd ?? (await adapters.openEmbeddedRuntime?.(podCidr, network.pods));
  if (runtime?.runtime !== undefined && adapters.prepareRuntime !== undefined)
    await adapters.prepareRuntime(runtime.runtime);
  const sandboxes = (network.policies && (await runtime?.runtime?.listPodSandbox()))
    ?.filter(({ state, config }) => state === 'Ready' && config.host?.network !== true)
    .map(({ config, ip }) => ({ uid: config.uid, ip }));
  const proxyMetrics = proxyMetricsOf(platform);
  const { probes: link, unenforcedPolicies } = network;
  const annotations = {
    ...network.annotations,
    ...(adapters.sendsHeartbeats === true && {
      [heartbeatsAnnotation]: adapters.machine.nodeInfo['bootID'] ?? '',
    }),
    ...(link && probeAnnotations(link.address, adapters.machine.nodeInfo['bootID'])),
  };
  const isWatched = link !== undefined || informers.find(nodes) !== undefined;
  const node = isWatched
    ? withEventsOf(nodeName, informers.get(nodes))
    : informers.get(nodes, { fieldSelector: `metadata.name=${nodeName}` });
  // Without a service proxy and DNS, the slices only track the API servers.
  const needsAllSlices = network.backend !== undefined || informers.find(endpointSlices) !== undefined;
  const slices = informers.get(endpointSlices, needsAllSlices ? {} : apiServerSlices);
  const shared = { node, slices, services: informers.get(services), allPods: network.policies?.pods };
  const kubelet = new Kubelet(platform, {
    ...runtime,
    ...(Object.keys(annotations).length > 0 && {
      annotations: { ...runtime?.annotations, ...annotations },
    }),
    ...adapters.machine,
    nodeName,
    client: clients.kubelet,
    informers: shared,
    isWithdrawn: (pods) => isWithdrawn(pods, node.lister.get(nodeName), slices.lister.list()),
    revocations,
    componentMetrics: new Map([['kube-proxy', () => Promise.resolve(proxyMetrics?.collect() ?? [])]]),
    listen: kubeletListen,
    advertise: kubeletListen,
    externalAddress,
    findPortUser: hostPortCheck(() => servers.all, kubeletListen, adapters.ownServer),
    tls: 'mutual',
    podCidr,
    hasExternalCni: hasExternalCni(settings.network),
    registersAsCopy: hasCopyTaint({ spec: { taints: adapters.nodeMetadata?.taints ?? [] } }),
    registerNode: settings.registration === 'planned',
    dataDirectory,
    reserved: settings.reserved,
    eviction: { ...eviction, hard: { ...thresholds, ...eviction?.hard } },
    openCsi: adapters.openCsi,
    devicePlugins: adapters.devicePlugins,
    staticPods: { directory: `${dataDirectory}/manifests`, check: adapters.checkStaticPod },
    timing: { ...timingOf[settings.failover].kubelet, ...adapters.kubeletTiming },
    // With a pod network, nftables routes the ClusterIPs. Only the userspace proxy listens on the loopback.
    serviceAddress: network.isRelayed ? relayAddress : (clusterIP) => clusterIP,
    clusterDns: network.dns,
    dnsHealth: network.dnsHealth,
    networkPolicies: network.policies ?? unenforcedPolicies,
  });
  const proxyPlatform = { ...platform, metrics: proxyMetrics };
  tracker.follow(slices);
  const proxy =
    network.backend &&
    new ServiceProxy(proxyPlatform, {
      client: clients['kube-proxy'],
      nodeName,
      backend: adapters.observeProxy?.(network.backend) ?? network.backend,
      informers: shared,
      usesTopology: true,
      healthCheckHost: kubeletListen.host,
      addresses:
        externalAddress === undefined
          ? undefined
          : { external: externalAddress, internal: kubeletListen.host },
      isReserved: reservedAddressCheck(() => servers.all, kubeletListen),
    });
  onCreated({ kubelet, proxy });
  const faultReport = new FaultReport(platform);
  const prober =
    link &&
    proxy &&
    new Prober(platform, {
      nodeName,
      link,
      client: clients['kube-proxy'],
      nodes: informers.get(nodes),
      slices,
      proxy,
      reportFault: (cause) => faultReport.set(cause),
    });
  // Nodes with the userspace proxy may share a machine, and so cannot each have kube-proxy's ports.
  const runProxy = async (each: AbortSignal): Promise<void> =>
    proxy === undefined || network.isRelayed
      ? proxy?.run(each)
      : runWithStatusPages(proxyPlatform, proxy, kubeletListen.host, each);
  const repair = async (each: AbortSignal): Promise<void> =>
    runtime?.runtime && network.repair?.(runtime.runtime, each);
  const { resetServiceConnections: reset } = network;
  const resetServers = async (each: AbortSignal): Promise<void> =>
    proxy && reset && resetWithdrawnServers(platform, { slices, proxy, reset }, each);
  // Pods need DNS, the proxy and their network while the kubelet stops them for a shutdown of the machine.
  await runWithSupport(
    (each) => kubelet.run(each),
    [
      (each) => informers.run(each),
      async (each) => network.policies?.run(each, sandboxes),
      async (each) => watcher?.(node, each),
      runProxy,
      repair,
      resetServers,
      ...network.tasks,
      ...(unenforcedPolicies === undefined
        ? []
        : [(each: AbortSignal) => unenforcedPolicies.run(must(runtime?.runtime), each)]),
      ...(prober === undefined ? [] : [(each: AbortSignal) => prober.run(each)]),
      // Only hosts with a pod network have virtual IPs.
      ...(network.isRelayed
        ? []
        : [(each: AbortSignal) => faultReport.run(clients.kubelet, node, nodeName, each)]),
    ],
    signal,
  );
}
