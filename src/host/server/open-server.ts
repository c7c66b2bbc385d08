import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { randomBytes } from 'node:crypto';
import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import { type ServerConfig } from '../supervisor/cluster-plan.ts';
import { deploymentModeOf, serverUser, type ServerMember } from '../../cluster/settings.ts';
import { customNetworkOf } from '../../cluster/cluster-network.ts';
import { httpsUrl } from '../../cluster/address.ts';
import { discoverCluster, parseServerUrl } from '../../cluster/join/discovery.ts';
import { requestJoin, requestPeers } from '../../cluster/join/join-request.ts';
import { whileServingNonce } from '../../cluster/join/port-probe.ts';
import { chooseServerAddress } from '../join-address.ts';
import { finishReplacement, rejectInterruptedRestore } from '../../cluster/backup/replace-data.ts';
import { isPrimaryAddress, isRoutable, machineAddress, machineName } from '../machine-address.ts';
import { moveServer, peerHintsOf } from './move-server.ts';
import { bootstrapCluster, saveJoinedServer, serverConfigFile } from './server-files.ts';
import { discoveryAdapters } from '../pki/ca-pin.ts';
import { completeToken, isJoinToken } from '../pki/shared-secret.ts';
import { usageError } from '../options.ts';
import { checkPortsFree } from '../ports.ts';
import { saveChosenToken } from './chosen-token.ts';
import { guardStep } from '../../cluster/guard/guard.ts';
import { guardJoin } from '../../cluster/join/oldest-peer.ts';
import { findFirstStartRisk } from '../guard/first-start.ts';
import { setAsideServerToken } from '../backup/server-token.ts';
import { stoppedServerIn } from '../backup/stopped-server.ts';
import { equalJson } from '../../api/formats/json.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { checkNodeNetwork, type NodeNetworkOptions } from '../agent/node-network-check.ts';
import {
  checkDnsAddress,
  cidrsOf,
  rejectConflictingFlags,
  rejectOtherClusterSettings,
  type FixedOptions,
} from './fixed-settings.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { checkJoinedRanges, checkNewRanges } from '../range-overlap.ts';
import { migrateDirectory, writeHostConfig } from '../files/directory-format.ts';
import { readServerConfig } from './server-config.ts';

/** The settings of `drydock server` that determine its identity. */
export interface ServerOptions extends FixedOptions, Pick<ServerConfig, 'admission'> {
  readonly advertiseAddress?: string;
  readonly bindAddress?: string;
  readonly virtualIp?: string | undefined;
  readonly tlsSan?: readonly string[];
  /** Creates a new cluster even if the guard finds a running one. */
  readonly force?: boolean;
  readonly join?: string;
  readonly token?: string;
  /** The settings of the server's agent, if it runs one. */
  readonly node?: NodeNetworkOptions | undefined;
  /** With absolute paths. It replaces the stored policy. */
  readonly policy?: string;
}

/**
 * Returns the stored configuration of the server in `directory` (H2 in cluster/join/join-service.ts). Without
 * one, joins the cluster at `join`, or else bootstraps a new cluster.
 *
 * @throws UserError
 */
export async function openServer(
  directory: string,
  options: ServerOptions,
): Promise<{ readonly config: ServerConfig; readonly isNew: boolean }> {
  const { policy } = options;
  const stopped = stoppedServerIn(directory);
  await finishReplacement(stopped);
  checkServerOptions(directory, options);
  const stored = readServerConfig(directory);
  if (stored !== undefined) {
    const joinServer = options.join === undefined ? undefined : parseServerUrl('--join', options.join);
    let config = updateAdmission(directory, await moveServer(directory, stored, options), options);
    if (policy !== undefined && policy !== config.policy) {
      config = { ...config, policy };
      writeHostConfig('server', directory, config);
    }
    migrateDirectory('server', directory);
    const bindHost = config.bindHost && options.bindAddress;
    return {
      config: {
        ...config,
        ...(bindHost && { bindHost }),
        ...(joinServer && { peerHints: peerHintsOf(config, joinServer) }),
      },
      isNew: false,
    };
  }
  if (existsSync(join(directory, 'etcd'))) {
    throw new UserError(
      `${directory} has no ${serverConfigFile}, but contains a server's store: restore that file from a backup, or choose another --data-dir; for a server of \`drydock up\`, run that or \`drydock init\` again to regenerate it`,
    );
  }
  await rejectInterruptedRestore(stopped);
  if (options.join !== undefined) return { config: await joinCluster(directory, options), isNew: true };
  const { self, local } = await localIdentity(directory, options);
  const config: ServerConfig = {
    ...local,
    clusterToken: randomBytes(16).toString('hex'),
    members: [self],
    ...cidrsOf(options, self.peerAddress.host),
    failover: options.failover ?? 'default',
    network: customNetworkOf(options),
    appliesManifestSubdirectories: true,
    admission: admissionOf(options),
  };
  const names = [options.virtualIp, ...(options.tlsSan ?? [])].filter((name) => name !== undefined);
  guardStep(
    { action: 'create a new cluster', isForced: options.force === true, logger: new ConsoleLogger() },
    await findFirstStartRisk(config, names),
  );
  setAsideServerToken(directory);
  saveChosenToken(directory, options.token);
  await bootstrapCluster(directory, config);
  return { config, isNew: true };
}

/** Checks that `options` suit the server in `directory`, or a new one. Changes nothing. @throws UserError */
export function checkServerOptions(directory: string, options: ServerOptions): void {
  const stored = readServerConfig(directory);
  if (stored !== undefined) rejectConflictingFlags(directory, stored, options);
  if (options.node !== undefined) checkNodeNetwork(stored?.network ?? options, options.node);
  if (stored !== undefined || options.join !== undefined) return;
  checkDnsAddress(options);
  if (options.token !== undefined && isJoinToken(options.token)) {
    throw usageError(
      '--token requires --join https://HOST:6443 with the address of an existing server, because it is a join token',
    );
  }
}

/** Checks that a new server could listen, because its ports are fixed once it is set up. @throws UserError */
export async function checkNewServerPorts(directory: string, options: ServerOptions): Promise<void> {
  const { self, local } = await localIdentity(directory, options);
  const ports = [local.apiListen.port, self.peerAddress.port];
  if (ports[0] === ports[1])
    throw usageError(`--port and --peer-port are both ${ports[0]}: change one of them`);
  const host = must(local.bindHost);
  await checkPortsFree([{ host, port: local.apiListen.port }], 'change --port or --bind-address');
  await checkPortsFree([{ host, port: self.peerAddress.port }], 'change --peer-port');
}

/** Checks the pod and Service ranges that a new cluster would get, because they cannot change. @throws UserError */
export async function checkNewClusterRanges(directory: string, options: ServerOptions): Promise<void> {
  const { name, peerAddress } = (await localIdentity(directory, options)).self;
  await checkNewRanges(
    createOsPlatform({ hostname: name }),
    cidrsOf(options, peerAddress.host),
    peerAddress.host,
  );
}

type LocalConfig = Pick<
  ServerConfig,
  'name' | 'mode' | 'apiListen' | 'apiServers' | 'bindHost' | 'pkiDirectory'
>;

/** Returns the member record of a new server, and the part of its configuration that no other server shares. */
export async function localIdentity(
  directory: string,
  options: ServerOptions,
): Promise<{ readonly self: ServerMember; readonly local: LocalConfig }> {
  const { policy } = options;
  const name = options.name ?? machineName();
  const host = (await configuredAddress(options)) ?? (await machineAddress(options.virtualIp));
  const { port = 6443, peerPort = 2380 } = options;
  const self: ServerMember = { name, peerAddress: { host, port: peerPort }, user: serverUser(name) };
  const local = {
    name,
    mode: deploymentModeOf(host),
    apiListen: { host, port },
    apiServers: [{ host, port }],
    bindHost: options.bindAddress ?? (host.includes(':') ? '::' : '0.0.0.0'),
    pkiDirectory: join(directory, 'pki'),
    ...(policy !== undefined && { policy }),
  };
  return { self, local };
}

/** A server that listens on one address can be reached only there. */
async function configuredAddress({
  advertiseAddress,
  bindAddress,
}: ServerOptions): Promise<string | undefined> {
  if (advertiseAddress !== undefined || bindAddress === undefined) return advertiseAddress;
  return isRoutable(bindAddress) && (await isPrimaryAddress(bindAddress)) ? bindAddress : undefined;
}

async function joinCluster(directory: string, options: ServerOptions): Promise<ServerConfig> {
  const server = parseServerUrl('--join', options.join!);
  const token = await completeToken(must(options.token, 'the settings require a token to join'), server);
  const discovered = await discoverCluster(server, token, discoveryAdapters);
  await guardJoin(discovered, token);
  rejectOtherClusterSettings(discovered, options);
  if (options.node !== undefined) checkNodeNetwork(discovered.network, options.node);
  const { logger } = discovered.platform;
  const peers = await requestPeers(discovered, token);
  const address = await chooseServerAddress(peers, await configuredAddress(options));
  await checkJoinedRanges(discovered.platform, discovered, address, peers);
  const { self, local } = await localIdentity(directory, { ...options, advertiseAddress: address });
  logger.info('joining cluster', { server: httpsUrl(server), name: self.name, address });
  const probe = { nonce: randomBytes(16).toString('hex'), apiPort: local.apiListen.port };
  const request = { ...self, settings: { admission: options.admission }, probe };
  const listen = [self.peerAddress.port, probe.apiPort].map((port) => ({ host: must(local.bindHost), port }));
  const { cluster, ...keys } = await whileServingNonce(discovered.platform, listen, probe.nonce, () =>
    requestJoin(discovered, token, request),
  );
  logger.info('added to the cluster as a learner', {
    servers: cluster.members.map(({ name }) => name).join(' '),
  });
  rejectOtherClusterSettings(cluster, options);
  const config: ServerConfig = { admission: admissionOf(options), ...cluster, ...local, hasJoined: true };
  setAsideServerToken(directory);
  await saveJoinedServer(directory, config, { ca: discovered.ca, ...keys });
  return config;
}

/** Stores the admission configuration of this start. Without one, the stored configuration stays in effect. */
function updateAdmission(directory: string, config: ServerConfig, options: ServerOptions): ServerConfig {
  if (options.admission === undefined && config.admission !== undefined)
    new ConsoleLogger().info('using the stored admission configuration', { file: serverConfigFile });
  if (options.admission === undefined || equalJson(options.admission, config.admission ?? {})) return config;
  const updated = { ...config, admission: admissionOf(options) };
  writeHostConfig('server', directory, updated);
  new ConsoleLogger().warn('changed the admission configuration of this server only', {
    remedy: 'restart every other server with the same --admission-control-config-file',
  });
  return updated;
}

function admissionOf({ admission = {} }: ServerOptions): ServerConfig['admission'] {
  return Object.keys(admission).length === 0 ? undefined : admission;
}
