/** The settings and adapters with which a simulated host calls `startServer`. */

import { defaultNodePorts } from '../../src/apiserver/services/port-range.ts';
import { defineLimit } from '../../src/base/limits.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { requestJoin } from '../../src/cluster/join/join-request.ts';
import { withGuardedLinks } from '../../src/cluster/revocation/guarded-network.ts';
import { HostRevocations } from '../../src/cluster/revocation/host-revocations.ts';
import { runControlPlane, type ControlPlaneAdapters } from '../../src/cluster/server/control-plane.ts';
import { startServer, type ServerAdapters } from '../../src/cluster/server/server.ts';
import {
  membershipOf,
  type ServerMemberOptions,
  type ServerStore,
  type StoreMembership,
} from '../../src/cluster/server/store.ts';
import {
  serviceCidrDefault,
  type ServerComponent,
  type ServerMember,
  type ServerSettings,
} from '../../src/cluster/settings.ts';
import type { FailoverProfile } from '../../src/cluster/timing.ts';
import type { EtcdClient } from '../../src/etcd/client/client.ts';
import { connectEtcd } from '../../src/etcd/client/link-client.ts';
import { LocalEtcdClient } from '../../src/etcd/client/local-client.ts';
import { EtcdError } from '../../src/etcd/errors.ts';
import type { Address } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { DecisionRecord } from '../../src/scheduler/cycle/decision-record.ts';
import type { PolicySource } from '../../src/scheduler/framework.ts';
import type { Host } from '../engine/host.ts';
import type { World } from '../engine/world.ts';
import { simulatedAudit } from './audit.ts';
import { withStoreFaults } from './backend-faults.ts';
import type { ClientUser } from './cluster-observations.ts';
import type { JoinCommand } from './credentials/join-command.ts';
import { verifySimulatedProof } from './credentials/simulated-pki.ts';
import { differences } from './differences.ts';
import { replaceComponents } from './guests/replacement.ts';
import type { Guest } from './guests/scenario-guest.ts';
import { releases } from './releases.ts';
import { serverMemberOf, type StoreHosts } from './store-hosts.ts';
import type { Member } from '../../src/etcd/member/member.ts';
import type { SimulatedRootKeys } from './credentials/simulated-root-keys.ts';
import { caBundleOf } from '../../src/cluster/ca-rotation/root-keys.ts';
import type { ServerKeys } from '../../src/cluster/ca-rotation/server-keys.ts';
import type { LeaderElectionTiming } from '../../src/client/leader-elector.ts';
import { ApiProcessor, type ApiCapacity } from './load/api-capacity.ts';
import type { UsageLog } from './load/usage-log.ts';

const apiPort = 6443;
/** In small ranges, concurrent allocations collide and released values are soon reused. */
const nodePortCount = defineLimit(
  'apiserver.node-ports',
  defaultNodePorts.to - defaultNodePorts.from + 1,
  [12, 20],
);
const serviceAddressBits = defineLimit('apiserver.service-address-bits', 16, [4, 5]);

/** Hooks that observe a cluster without changing what it does (cluster-observations.ts). */
export interface ServerObservers {
  /** Wraps the API client of each component. */
  readonly observeClient: (client: ApiClient, user: ClientUser) => ApiClient;
  /** Wraps the store client of each API server. */
  readonly observeStore: (etcd: EtcdClient, server: string) => EtcdClient;
  /** Receives the schedulers' decisions. */
  readonly onDecision: ((record: DecisionRecord) => void) | undefined;
}

/** What a scenario can set on every server. */
export interface ServerTuning {
  /** If undefined, requests cost no CPU time. */
  readonly apiCapacity?: ApiCapacity | undefined;
  /** Replaces the durations of the timing profile. */
  readonly leaderElection?: LeaderElectionTiming | undefined;
  readonly apiServer?: ControlPlaneAdapters['apiServer'] | undefined;
}

interface SimulatedServer {
  readonly world: World;
  readonly replacements: readonly Guest[];
  readonly host: Host;
  readonly store: StoreHosts;
  readonly failover: FailoverProfile;
  readonly tuning: ServerTuning;
  readonly log: UsageLog;
  readonly observers: ServerObservers;
  readonly join: JoinCommand;
  readonly revokes: boolean;
  readonly audits: boolean;
  readonly suspicion: boolean;
  /** Undefined unless the scenario rotates the CA. */
  readonly keyFiles: SimulatedRootKeys | undefined;
  readonly policy: PolicySource | undefined;
}

/** Returns a server's IP address. The endpoints of the `kubernetes` Service cannot be host names. */
export function serverAddressOf({ index, moves }: Host): string {
  return `172.17.${moves % 256}.${index + 1}`;
}

/** Gives a server a new address, and restarts it if it is running. */
export function moveServer(world: World, host: Host): void {
  const { isUp } = host;
  const previous = serverAddressOf(host);
  host.kill();
  host.moves++;
  world.replaceAddress(host, previous, serverAddressOf(host));
  if (isUp) host.restart();
}

/** A server's first peer address is its name, which stays valid. One that has moved therefore also takes another port. */
function withOwnAddress(member: ServerMember, host: Host): ServerMember {
  if (member.name !== host.name || host.moves === 0) return member;
  return {
    ...member,
    peerAddress: { host: serverAddressOf(host), port: member.peerAddress.port + host.moves },
  };
}

/** Returns the API addresses of `servers`, rotated to start at index `first`. */
export function apiAddressesFrom(servers: readonly Host[], first: number): readonly Address[] {
  return [...servers.slice(first), ...servers.slice(0, first)].map(apiAddressOf);
}

/** API clients identify a server by the identity of its address. */
const apiAddresses = new WeakMap<Host, Address>();

function apiAddressOf(host: Host): Address {
  const known = apiAddresses.get(host);
  const address =
    known?.host === serverAddressOf(host) ? known : { host: serverAddressOf(host), port: apiPort };
  apiAddresses.set(host, address);
  return address;
}

/** Runs the server until `signal` aborts. A spare host first waits for a token and joins. */
export async function runServer(
  platform: Platform,
  server: SimulatedServer,
  signal: AbortSignal,
): Promise<void> {
  const { host, store, failover, keyFiles } = server;
  if (!store.hosts.includes(host)) {
    // A server that was removed cannot join again with its data.
    if (store.hasHadMember(host)) return;
    await server.join.run(platform, signal, async (discovered, token) => {
      const { cluster, ...keys } = await requestJoin(discovered, token, {
        ...serverMemberOf(host),
        settings: {},
      });
      if (keyFiles !== undefined && keys.ca !== undefined) keyFiles.stored = { ...keys, ca: keys.ca };
      store.joined(host, cluster.members);
    });
  }
  const membership = store.membershipAtBoot(host);
  if (membership === undefined) return;
  const settings: ServerSettings = {
    ...membership,
    members: membership.members.map((member) => withOwnAddress(member, host)),
    name: host.name,
    mode: 'multi-host',
    apiListen: apiAddressOf(host),
    apiServers: apiAddressesFrom(store.hosts, store.hosts.indexOf(host)),
    bindHost: '0.0.0.0',
    serviceCidr: serviceCidrDefault.replace(/\d+$/, String(32 - serviceAddressBits.value)),
    clusterCidr: differences.clusterCidr.value,
    failover,
  };
  const revocations = server.revokes ? await openRevocations(platform) : undefined;
  const guarded = revocations === undefined ? platform : withGuardedLinks(platform, revocations.host.gate);
  const rootKeys = keyFiles && (await keyFiles.open(platform));
  const controlPlane = {
    run: runControlPlane,
    adapters: { ...controlPlaneAdapters(platform, server, rootKeys), revocations },
  };
  const adapters: ServerAdapters = {
    openStore: (options) =>
      store.isLean ? openLeanStore(platform, server) : openStore(guarded, server, options),
    loadControlPlane: () => Promise.resolve(controlPlane),
    certificates: differences.serverCertificates.value,
  };
  await startServer(platform, settings, adapters, signal);
}

async function openRevocations(platform: Platform): Promise<ControlPlaneAdapters['revocations']> {
  return {
    host: await HostRevocations.open(platform, '/var/lib/drydock'),
    certificates: [],
    knownServers: () => [],
    parseCertificate: (user) => ({ user }),
    // The member shares the server's gate.
    enforceInStore: () => Promise.resolve(),
  };
}

async function openStore(
  platform: Platform,
  { host, store, observers }: SimulatedServer,
  options: ServerMemberOptions,
): Promise<ServerStore> {
  const member = await store.start(host, platform, options);
  // The process has exited, so nothing more of it may run.
  if (member === undefined) return new Promise(() => {});
  const client = await connectEtcd(platform.network.links, store.etcdAddress(host));
  return {
    client: observers.observeStore(withStoreFaults(client, host), host.name),
    administration: withPeerIps(membershipOf(member), store),
    onStall: (listener) => void member.onStall(listener),
    failed: member.failed.then(({ message }) => message),
    async stop() {
      await member.resign();
      await member.stop();
    },
    // StoreHosts kills the whole process when its member fails.
    abandon: () => Promise.resolve(),
  };
}

/** A real server has one address for its peers and its API. Here, peers know a server by its name. */
function withPeerIps(membership: StoreMembership, store: StoreHosts): StoreMembership {
  const ips = () => new Map(store.all.map((host) => [host.name, serverAddressOf(host)]));
  return {
    ...membership,
    async contacts() {
      const { peers, ...rest } = await membership.contacts();
      return { ...rest, peers: peers.map((peer) => ({ ...peer, host: ips().get(peer.host) ?? peer.host })) };
    },
  };
}

async function openLeanStore(
  platform: Platform,
  { host, store, observers }: SimulatedServer,
): Promise<ServerStore> {
  const member = await store.startLean(host, platform);
  const reject = (): Promise<never> =>
    Promise.reject(new EtcdError('unimplemented', 'the membership of a lean control plane cannot change'));
  const stop = (): Promise<void> => Promise.resolve(member.stop());
  return {
    client: observers.observeStore(withStoreFaults(new LocalEtcdClient(member), host), host.name),
    administration: {
      members: () => Promise.resolve(member.members()),
      isVoter: () => Promise.resolve(true),
      contacts: () => Promise.resolve({ isLeader: true, peers: [] }),
      add: reject,
      remove: reject,
      promote: reject,
    },
    failed: new Promise(() => {}),
    stop,
    abandon: stop,
  };
}

function encryptionAdapters(
  host: Host,
  store: StoreHosts,
  rootKeys: ServerKeys | undefined,
): ControlPlaneAdapters['secretsEncryption'] {
  return {
    ciphers: differences.secretsEncryption.value,
    keyEncryptionKeys: () => rootKeys?.keyEncryptionKeys ?? [{ id: 'simulated', secret: new Uint8Array(32) }],
    keyFile: 'pki/ca.key',
    startsUnencrypted: store.startsOnOlderRelease,
    recordKeyId: () => {},
    purgeStore: async () => await (store.member(host) as Member | undefined)?.purge(),
  };
}

/** The processor of each server's latest incarnation. */
const processors = new WeakMap<Host, ApiProcessor>();

export function isApiServerBusy(host: Host): boolean {
  return host.isUp && processors.get(host)?.isBusy === true;
}

function capacityOptions(
  platform: Platform,
  { world, host, store, log }: SimulatedServer,
  capacity: ApiCapacity,
): ControlPlaneAdapters['apiServer'] {
  const storedBytes = (): number => store.member(host)?.dbSizeInUseBytes ?? 0;
  const processor = new ApiProcessor(platform, capacity, { world, host, log, storedBytes });
  processors.set(host, processor);
  const { seats } = capacity;
  return { execute: processor.execute, ...(seats !== undefined && { maxRequestsInflight: seats }) };
}

function controlPlaneAdapters(
  platform: Platform,
  server: SimulatedServer,
  rootKeys: ServerKeys | undefined,
): ControlPlaneAdapters {
  const { world, host, store, observers, policy, replacements, keyFiles, audits, suspicion, tuning } = server;
  const identityOf = (component: ServerComponent): Platform =>
    host.platformAs({ user: `system:${component}`, groups: [] });
  const bootstrapped = Promise.withResolvers<void>();
  return {
    // Without their roles, the components would back off for seconds, during which every agent polls.
    // A scenario's own retry period could make that minutes.
    componentsGate:
      store.isLean || (tuning.leaderElection && host.epoch === 1) ? bootstrapped.promise : undefined,
    leaderElection: tuning.leaderElection,
    identities: {
      'kube-scheduler': identityOf('kube-scheduler'),
      'kube-controller-manager': identityOf('kube-controller-manager'),
    },
    ...(suspicion ? { suspectsHosts: true } : { hasKubernetesEviction: true }),
    rootKeys,
    tokenKeys: rootKeys?.tokenKeys ?? differences.tokenKeys.value,
    secretsEncryption: store.encryptsSecrets ? encryptionAdapters(host, store, rootKeys) : undefined,
    rootCa: rootKeys === undefined ? differences.rootCa.value : caBundleOf(rootKeys.current),
    openTrust: () =>
      Promise.resolve({
        apiServer: {},
        bootstrapObjects: [],
        signCertificate: keyFiles?.signCertificate ?? differences.certificates.value,
        verifyRejoinProof: verifySimulatedProof,
      }),
    readClusterKeys: () => rootKeys?.current ?? differences.clusterKeys.value,
    serveBackups: differences.snapshotDownload.value,
    apiServer: {
      ...differences.hostExtras.value,
      ...tuning.apiServer,
      ...(tuning.apiCapacity && capacityOptions(platform, server, tuning.apiCapacity)),
      ...(audits && { audit: simulatedAudit(platform) }),
      routesToEndpoints: differences.routesToEndpoints.value,
      version: releases[host.release].kubernetes,
      onBootstrapped: () => bootstrapped.resolve(),
      nodePorts: { ...defaultNodePorts, to: defaultNodePorts.from + nodePortCount.value - 1 },
    },
    observeClient: (client, component) => observers.observeClient(client, { host: host.name, component }),
    openDecisionLog: () => observers.onDecision,
    scheduler: { policy },
    ...replaceComponents(replacements, { world, host, address: apiAddressOf(host) }),
  };
}
