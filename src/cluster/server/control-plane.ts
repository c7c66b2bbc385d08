/** The components of a server above its store member, and the order in which they start and stop. */

import { retryStep } from '../../apiserver/bootstrap/bootstrap.ts';
import { ApiServer, type ApiServerOptions } from '../../apiserver/api-server.ts';
import { credentialOf } from '../../apiserver/authentication/user.ts';
import type { BootstrapObject } from '../../apiserver/bootstrap/bootstrap-objects.ts';
import { eitherSignal } from '../../base/either-signal.ts';
import { UserError } from '../../base/user-error.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import type { VerifyRejoinProof } from '../../controllers/certificates/rejoin-proof.ts';
import { ControllerManager, type ControllerManagerOptions } from '../../controllers/controller-manager.ts';
import type { VirtualIpHosts } from '../../controllers/controller.ts';
import { runContained } from '../../platform/containment.ts';
import type { KeyRing, SignCertificate } from '../../platform/credentials.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type { DecisionRecord } from '../../scheduler/cycle/decision-record.ts';
import { findMovablePods } from '../../scheduler/driver/dry-run.ts';
import { defaultPolicy } from '../../scheduler/policies/registry.ts';
import { Scheduler, type SchedulerOptions } from '../../scheduler/scheduler.ts';
import { ClockVote } from '../clocks/clock-vote.ts';
import type { EncryptionAdapters } from '../encryption/cluster-keys.ts';
import { openSecretsEncryption, type SecretsEncryption } from '../encryption/secrets-encryption.ts';
import { Fencer, type Fence } from '../fencing/fencer.ts';
import { withHttp2 } from '../http2.ts';
import { joinService, type JoinServiceAdapters } from '../join/join-service.ts';
import { promoteLearner } from '../join/learner-promotion.ts';
import { findReservedPorts } from '../reserved-ports.ts';
import { withGuardedServers } from '../revocation/guarded-network.ts';
import { ServerRevocations, type ServerRevocationAdapters } from '../revocation/server-revocations.ts';
import { tokenIssuerOf, type ServerComponent, type ServerSettings } from '../settings.ts';
import { HostMonitor } from '../suspicion/host-monitor.ts';
import { timingOf } from '../timing.ts';
import { clusterBootstrapObjects, nodeTrustReaders, policyPermissions } from './bootstrap-objects.ts';
import { ComponentMetrics } from './component-metrics.ts';
import { fetchMemberStatuses } from './member-status.ts';
import { serverNameOf, type ServerStore } from './store.ts';
import { caBundleOf } from '../ca-rotation/root-keys.ts';
import { RotationService } from '../ca-rotation/rotation-service.ts';
import type { ServerKeys } from '../ca-rotation/server-keys.ts';
import { ServerRotation } from '../ca-rotation/server-rotation.ts';
import { nodeUser } from '../../apiserver/authentication/well-known-users.ts';
import type { LeaderElectionTiming } from '../../client/leader-elector.ts';
import { labelPrivilegedNamespaces } from './privileged-namespaces.ts';

/** `drydock status` must respond promptly even if the store has no quorum. */
const membersTimeoutMillis = 3000;
/** The host monitor decides nothing while it waits for a write. */
const monitorTimeoutMillis = 2000;
/** How long a shutdown waits for the scheduler and the controllers to release their leases. */
const releaseMillisMax = 500;

/** How a server authenticates kubelets, authenticates itself to aggregated API servers, and signs certificates. */
export interface ServerTrust {
  readonly apiServer: Pick<ApiServerOptions, 'kubelets' | 'proxyClient' | 'checkCertificateRequest'>;
  readonly bootstrapObjects: readonly BootstrapObject[];
  /** Undefined on a server without the key of the cluster CA. */
  readonly signCertificate: SignCertificate | undefined;
  readonly verifyRejoinProof: VerifyRejoinProof;
}

/** The options of the API server and of the scheduler that an operator can configure. */
export type ConfiguredApiServer = Pick<
  ApiServerOptions,
  'audit' | 'openId' | 'anonymousAuth' | 'disabledGroupVersions'
>;
export type ConfiguredScheduler = Pick<SchedulerOptions, 'policy' | 'profiles' | 'backoff' | 'extenders'>;

export interface ControlPlaneAdapters
  extends
    JoinServiceAdapters,
    Pick<ControllerManagerOptions, 'controllers'>,
    Pick<SchedulerOptions, 'schedule'> {
  /** For each component, a Platform that presents the component's client certificate. */
  readonly identities: Readonly<Record<ServerComponent, Platform>>;
  /** The keys that sign and verify service account tokens. */
  readonly tokenKeys: KeyRing;
  /** The certificate of the cluster CA at startup, as PEM. */
  readonly rootCa: string;
  /** Undefined if the CA cannot be rotated. */
  readonly rootKeys?: ServerKeys | undefined;
  /** Undefined if the environment has no X.509 certificates. */
  readonly openTrust: (() => Promise<ServerTrust>) | undefined;
  /** Undefined if the server ignores revocations. */
  readonly revocations?: ServerRevocationAdapters | undefined;
  /** Undefined if Secrets are stored unencrypted. */
  readonly secretsEncryption?: EncryptionAdapters | undefined;
  /** The console's files, response compression, the range of node ports, the version to report, and the capacity. */
  readonly apiServer: Pick<
    ApiServerOptions,
    | 'files'
    | 'compress'
    | 'memoryBytes'
    | 'quota'
    | 'nodePorts'
    | 'version'
    | 'onBootstrapped'
    | 'onStarted'
    | 'isBare'
    | 'authorizationMode'
    | 'recentWrites'
    | 'routesToEndpoints'
    | 'execute'
    | 'maxRequestsInflight'
  > &
    ConfiguredApiServer;
  /** Replaces the durations of the failover profile, for the scheduler and the controllers. */
  readonly leaderElection?: LeaderElectionTiming | undefined;
  /** Defaults to the policy `kube-default`. */
  readonly scheduler?: ConfiguredScheduler | undefined;
  /** Leaves Services of type LoadBalancer to another controller. Defaults to false. */
  readonly disablesServiceLb?: boolean;
  /** The directory of volumes that is the same on all nodes, as in a local cluster. */
  readonly sharedVolumesDirectory?: string | undefined;
  /** Set if the servers can hold virtual IPs for load balancers. */
  readonly virtualIpHosts?: (() => VirtualIpHosts) | undefined;
  /**
   * Evicts all pods after the profile's delay, and restarts the nodes' grace periods with each leader, so that a
   * simulation predicts Kubernetes. Defaults to false.
   */
  readonly hasKubernetesEviction?: boolean;
  /** Whether the server reacts to silent hosts within seconds. Defaults to false, as in Kubernetes. */
  readonly suspectsHosts?: boolean;
  /** Powers off a lost host. It needs `suspectsHosts`. */
  readonly fence?: Fence | undefined;
  /** Whether a cluster that this server creates starts extra pods without the setting. Defaults to false. */
  readonly defaultsToExtraPods?: boolean;
  /** Enforces Pod Security `baseline` in namespaces without a label. Defaults to false, as in Kubernetes. */
  readonly enforcesBaseline?: boolean;
  /** Omits the default StorageClass. Defaults to false. */
  readonly disablesLocalStorage?: boolean;
  /** Wraps a component's API client, so that the caller can observe it. */
  readonly observeClient?: (client: ApiClient, component: ServerComponent) => ApiClient;
  /** Returns the function that receives the scheduler's decisions. Called once this process owns the data directory. */
  readonly openDecisionLog: () => ((record: DecisionRecord) => void) | undefined;
  /** The scheduler and the controllers start once this has resolved. By default they start at once, and retry. */
  readonly componentsGate?: Promise<void> | undefined;
  /** When it aborts, the scheduler and the controllers release their leases and stop, while the API keeps serving. */
  readonly handover?: AbortSignal | undefined;
  /** Called once the API server listens. */
  readonly onListening?: () => void;
}

interface Server {
  readonly settings: ServerSettings;
  /** The address on which the API server listens. */
  readonly listen: Address;
  readonly store: ServerStore;
}

/** The parts that the API server and the components share. */
interface SharedParts {
  readonly metrics: ComponentMetrics;
  readonly monitor: HostMonitor | undefined;
  readonly clockVote?: ClockVote | undefined;
}

/**
 * Runs the API server, scheduler and controllers until `signal` aborts or the store fails. Stops the store before it
 * settles.
 *
 * @throws UserError if the API server cannot start or the store fails
 */
export async function runControlPlane(
  platform: Platform,
  server: Server,
  adapters: ControlPlaneAdapters,
  signal: AbortSignal,
): Promise<void> {
  const { settings, store } = server;
  // Aborts on shutdown and when the store fails.
  const stop = new AbortController();
  const stopped = Promise.withResolvers<string | undefined>();
  const requestStop = (reason: string | undefined): void => {
    stopped.resolve(reason);
    stop.abort();
  };
  if (signal.aborted) requestStop(undefined);
  else signal.addEventListener('abort', () => requestStop(undefined), { once: true });
  let storeFailure: string | undefined;
  void store.failed.then((failure) => requestStop((storeFailure = failure)));

  if (settings.hasJoined === true) {
    // A member that fails while it catches up, for example because it has lost data, never becomes a voter.
    await Promise.race([
      promoteLearner(platform, store.administration, settings.name, stop.signal),
      stopped.promise,
    ]);
  }
  if (stop.signal.aborted) return await closeStore(server, await stopped.promise);

  const metrics = new ComponentMetrics(platform, store);
  const monitor =
    adapters.suspectsHosts === true
      ? new HostMonitor(
          platform,
          settings,
          store.administration,
          clientOf(platform, settings, monitorTimeoutMillis),
        )
      : undefined;
  const { apiServer, encryption, trust } = await startApiServer(
    platform,
    server,
    adapters,
    { metrics, monitor },
    stop.signal,
  ).catch(async (error: unknown) => {
    stop.abort();
    await store.stop();
    // A store that has failed rejects the first request, possibly before it reports the cause.
    if (storeFailure !== undefined) await closeStore(server, storeFailure);
    throw error instanceof NetworkError ? new UserError(error.message, { cause: error }) : error;
  });
  if (encryption !== undefined) {
    void encryption.failed.then(requestStop);
    void runContained(platform, 'key-rotation', encryption.run, stop.signal);
  }
  const clockVote =
    monitor && watchHosts(platform, server, { monitor, apiServer, fence: adapters.fence }, stop.signal);
  adapters.onListening?.();
  platform.logger.info('ready to serve client requests', { port: settings.apiListen.port });

  if (adapters.componentsGate !== undefined) await Promise.race([adapters.componentsGate, stopped.promise]);
  const { handover } = adapters;
  const leading = handover === undefined ? stop.signal : eitherSignal(stop.signal, handover);
  const running = runComponents(platform, server, adapters, { trust, metrics, monitor, clockVote }, leading);
  const failure = await Promise.race([
    stopped.promise,
    running.then(() => (leading.aborted ? stopped.promise : 'the scheduler and controllers exited')),
  ]);
  stop.abort();
  // The components release their leases through the API server, so it stops after them. If the other servers stop at the
  // same time, the release cannot be committed, and the successor waits for the lease to expire instead.
  if (failure === undefined) {
    const released = Promise.race([running, platform.clock.sleep(releaseMillisMax)]);
    if (monitor !== undefined) await monitor.leave(apiServer);
    await released;
  }
  await apiServer.stop();
  await closeStore(server, failure);
}

/** Starts the reactions to other hosts that Kubernetes does not have. */
function watchHosts(
  platform: Platform,
  { settings, store }: Server,
  parts: { readonly monitor: HostMonitor; readonly apiServer: ApiServer; readonly fence: Fence | undefined },
  signal: AbortSignal,
): ClockVote {
  const { monitor, apiServer, fence } = parts;
  const objects = apiServer.cachedObjects;
  const client = clientOf(platform, settings, monitorTimeoutMillis);
  const fencer = new Fencer(platform, { settings, membership: store.administration, client, objects, fence });
  const clockVote = new ClockVote(platform);
  void runContained(platform, 'host-monitor', (each) => monitor.run(apiServer, each), signal);
  void runContained(platform, 'fencing', (each) => fencer.run(each), signal);
  void runContained(platform, 'clock-vote', (each) => clockVote.run(objects, each), signal);
  return clockVote;
}

/** Stops the store, or terminates it after a failure. @throws UserError with `failure`, if there is one */
async function closeStore({ settings, store }: Server, failure: string | undefined): Promise<void> {
  if (failure === undefined) return await store.stop();
  await store.abandon();
  throw new UserError(`${settings.name} stopped: ${failure}`);
}

async function startApiServer(
  platform: Platform,
  { settings, listen, store }: Server,
  adapters: ControlPlaneAdapters,
  { metrics, monitor }: SharedParts,
  signal: AbortSignal,
): Promise<{
  readonly apiServer: ApiServer;
  readonly encryption: SecretsEncryption | undefined;
  readonly trust: ServerTrust | undefined;
}> {
  const { administration } = store;
  const encryption =
    adapters.secretsEncryption && (await openSecretsEncryption(platform, store, adapters.secretsEncryption));
  const listServers = async (): Promise<readonly string[]> =>
    (await administration.members()).map(serverNameOf);
  const opened = await adapters.openTrust?.();
  const revocations =
    adapters.revocations &&
    new ServerRevocations(platform, {
      ...adapters.revocations,
      settings,
      store,
      client: clientOf(platform, settings),
      tokenKeys: adapters.tokenKeys,
    });
  revocations?.start(signal);
  const trust = opened && revocations ? withRevocations(opened, revocations) : opened;
  const rotation = adapters.rootKeys && {
    platform,
    serverName: settings.name,
    etcd: store.client,
    client: clientOf(platform, settings),
    keys: adapters.rootKeys,
    keyring: encryption?.keys,
    isNodeRevoked: (name: string) => revocations?.gate.isRevoked({ user: nodeUser(name) }) === true,
    listServers,
  };
  const rotationService = rotation && new RotationService(rotation);
  const admitsServer = rotationService && (() => rotationService.admitsServer());
  const handleJoin = joinService({ platform, settings, administration, adapters, revocations, admitsServer });
  const labelNamespaces = async (each: AbortSignal): Promise<void> => {
    const server = {
      client: clientOf(platform, settings),
      logger: platform.logger,
      podSecurity: settings.admission?.podSecurity,
      serverName: settings.name,
      membership: administration,
    };
    await retryStep(platform, 'Pod Security labels', () => labelPrivilegedNamespaces(server), each);
  };
  const apiServer = new ApiServer(withHttp2(platform), {
    ...adapters.apiServer,
    ...trust?.apiServer,
    ...(settings.copyOf !== undefined && {
      kubelets: { ...trust?.apiServer.kubelets, requiresTunnel: true },
    }),
    etcd: encryption?.client ?? store.client,
    listen,
    advertise: settings.apiListen,
    tls: 'mutual',
    serviceCidrs: [settings.serviceCidr],
    serviceAccounts: { keys: adapters.tokenKeys, issuers: [tokenIssuerOf(settings.network)] },
    enableBootstrapTokenAuth: true,
    // Without NodeRestriction, the Node authorizer lets any node create any pod.
    admission: {
      ...settings.admission,
      enforcesBaseline: adapters.enforcesBaseline,
      enable: [
        'NodeRestriction',
        'UnsupportedFields',
        ...(settings.copyOf === undefined ? [] : ['TaintCopyNodes']),
      ],
    },
    bootstrapObjects: [
      ...clusterBootstrapObjects(settings, adapters.rootCa, adapters),
      ...(adapters.scheduler?.policy === undefined ? [] : policyPermissions),
      ...(trust?.bootstrapObjects ?? []),
      ...(rotation === undefined ? [] : nodeTrustReaders),
    ],
    onBootstrapped() {
      adapters.apiServer.onBootstrapped?.();
      if (adapters.enforcesBaseline === true)
        void runContained(platform, 'pod-security-labels', labelNamespaces, signal);
      // Not earlier, because the bootstrap objects would add a CA again that the rotation has dropped.
      if (rotation !== undefined)
        void runContained(platform, 'ca-rotation', (each) => new ServerRotation(rotation).run(each), signal);
    },
    revocations: revocations?.gate,
    heartbeats: monitor?.records,
    extraHandler: async (request, user) =>
      monitor?.handle(request) ??
      (await encryption?.handle(request)) ??
      (revocations && (await revocations.handle(request, request.identity ?? credentialOf(user)))) ??
      (rotationService && (await rotationService.handle(request))) ??
      handleJoin(request),
    routesToEndpoints: adapters.apiServer.routesToEndpoints ?? settings.mode === 'multi-host',
    componentMetrics: metrics.collectors,
    isOnOneMachine: settings.mode === 'single-host',
    storeMembers: () =>
      fetchMemberStatuses(
        platform,
        settings,
        clientOf(platform, settings, membersTimeoutMillis),
        administration,
      ),
  });
  store.onStall?.((isStalled) => apiServer.stall.set(isStalled));
  await apiServer.start();
  return { apiServer, encryption, trust };
}

/** Returns `trust` for a server that neither signs for a revoked credential nor accepts one from a kubelet. */
function withRevocations(trust: ServerTrust, revocations: ServerRevocations): ServerTrust {
  const { kubelets } = trust.apiServer;
  const http = kubelets?.http && withGuardedServers(kubelets.http, revocations.gate);
  return {
    ...trust,
    apiServer: { ...trust.apiServer, ...(http && { kubelets: { ...kubelets, http } }) },
    signCertificate: trust.signCertificate && revocations.guardSigner(trust.signCertificate),
    verifyRejoinProof: revocations.guardRejoinProof(trust.verifyRejoinProof),
  };
}

/** Runs the scheduler and the controller manager until `signal` aborts. */
async function runComponents(
  platform: Platform,
  { settings, store }: Server,
  {
    disablesServiceLb = false,
    sharedVolumesDirectory,
    virtualIpHosts,
    hasKubernetesEviction = false,
    leaderElection = timingOf[settings.failover].leaderElection,
    identities,
    observeClient = (client) => client,
    openDecisionLog,
    scheduler: configured,
    schedule,
    controllers,
    rootCa,
    rootKeys,
    tokenKeys,
  }: ControlPlaneAdapters,
  { trust, metrics, monitor, clockVote }: SharedParts & { readonly trust: ServerTrust | undefined },
  signal: AbortSignal,
): Promise<void> {
  const { controllers: timing } = timingOf[settings.failover];
  const candidateOf = (component: ServerComponent) => ({
    client: observeClient(
      clientOf(metrics.platformOf(component, identities[component]), settings),
      component,
    ),
    identity: settings.name,
    leaderElection,
    takeover: monitor?.createTakeover(),
    mayLead: clockVote && (() => clockVote.mayLead()),
  });
  const onDecision = openDecisionLog();
  const scheduler = new Scheduler(metrics.platformOf('kube-scheduler', platform), {
    ...candidateOf('kube-scheduler'),
    ...configured,
    schedule,
    ...(onDecision !== undefined && { onDecision }),
  });
  let reader: ApiClient | undefined;
  const dryRunClient = (): ApiClient => (reader ??= clientOf(identities['kube-scheduler'], settings));
  const createControllers = (): ControllerManager =>
    new ControllerManager(metrics.platformOf('kube-controller-manager', platform), {
      ...candidateOf('kube-controller-manager'),
      timing,
      controllers,
      usesServiceAccounts: true,
      inheritsHeartbeats: !hasKubernetesEviction,
      findMovablePods: hasKubernetesEviction
        ? undefined
        : (node, cluster) => findMovablePods(platform, dryRunClient(), node, cluster, defaultPolicy),
      rootCa: rootKeys === undefined ? rootCa : caBundleOf(rootKeys.current),
      tokenKeys,
      isReplacedToken: rootKeys?.isReplacedToken,
      signCertificate: trust?.signCertificate,
      protectsNodeNames: true,
      sharedVolumesDirectory,
      serviceLb: disablesServiceLb
        ? undefined
        : {
            reservedPorts: () => findReservedPorts(settings.apiServers, store.administration),
            virtualIpHosts,
          },
      verifyRejoinProof: trust?.verifyRejoinProof,
      clusterCidrs: settings.clusterCidr?.split(','),
    });
  const controllerManager =
    rootKeys === undefined
      ? createControllers()
      : {
          // A restart makes the controllers publish the current CAs, and request new tokens for themselves.
          run: (all: AbortSignal) => rootKeys.runPerStage((each) => createControllers().run(each), all),
        };
  await Promise.all([scheduler.run(signal), controllerManager.run(signal)]);
}

/**
 * Returns a client of this server's own API server. It never fails over, so a server that is cut off from the store
 * cannot renew its leases, and the components of another server take over.
 */
function clientOf(platform: Platform, settings: ServerSettings, requestTimeoutMillis?: number): ApiClient {
  return createApiClient(platform, {
    servers: [settings.apiListen],
    isInProcess: true,
    tls: 'mutual',
    userAgent: `drydock-server/${settings.name}`,
    ...(requestTimeoutMillis !== undefined && { requestTimeoutMillis }),
  });
}
