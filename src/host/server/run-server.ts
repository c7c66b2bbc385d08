/** Runs a server on this host: prepares its files, certificates and store thread, and calls `startServer`. */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { copyTaint } from '../../api/nodes/copy-taint.ts';
import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { runTogether } from '../../client/run-together.ts';
import type { ServerCertificates } from '../../cluster/certificates/server-certificates.ts';
import { domainOf } from '../../cluster/cluster-network.ts';
import { HostRevocations } from '../../cluster/revocation/host-revocations.ts';
import type { ConfiguredApiServer, ConfiguredScheduler } from '../../cluster/server/control-plane.ts';
import { listenAddressesOf, startServer, type ServerAdapters } from '../../cluster/server/server.ts';
import { serverComponents } from '../../cluster/settings.ts';
import { runContained } from '../../platform/containment.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { excludeFromProxy } from '../../platform/os/http/proxy-selection.ts';
import type { Platform } from '../../platform/platform.ts';
import type { PolicySource } from '../../scheduler/framework.ts';
import { BackupService } from '../backup/backup-service.ts';
import type { SnapshotSettings } from '../backup/snapshot-settings.ts';
import { createComponentPlatform } from '../component.ts';
import { DiskProbe } from '../disk-probe.ts';
import { isFile } from '../files/is-file.ts';
import { addCertificateMetrics } from '../pki/certificate-metrics.ts';
import { finishRenewals, loadRenewedCertificates, reloadCertificates } from '../pki/certificates.ts';
import { readClusterCa } from '../pki/derived-cas.ts';
import { requireKeyOfStore } from '../pki/key-encryption-key.ts';
import { frontProxyDirectoryOf } from '../pki/front-proxy.ts';
import { hasUntimelyCertificate, isDue } from '../pki/node-certificate-files.ts';
import { openTokenKeyRing, requireTokenKey } from '../pki/token-key.ts';
import { checkPortsFree } from '../ports.ts';
import { reportOverlaps } from '../range-overlap.ts';
import { keepReservedSpace } from '../reserved-space.ts';
import { revocationFileAdapters } from '../revocation/server-adapters.ts';
import { rejectReplacedStore } from '../store/replaced-store.ts';
import { relayStoreErrors } from '../store/store-errors.ts';
import { startStoreWorker, type StoreWorker } from '../store/store-worker.ts';
import { tokenKeyFile, type ServerConfig } from '../supervisor/cluster-plan.ts';
import { AccessSync, type ApiAccessOptions } from './api-access/access-sync.ts';
import { addonManifestPath, type AddonName } from './addons.ts';
import type { Handover } from './handover.ts';
import { printJoinInstructions } from './join-instructions.ts';
import { removeLocalPathClass } from './local-storage.ts';
import { reportLostAddress } from './lost-address.ts';
import { runManifestLoop, manifestsDirectory } from './manifests.ts';
import { issueServerCertificates } from './server-files.ts';
import { ServerKeys } from '../../cluster/ca-rotation/server-keys.ts';
import { readRootKeys } from '../pki/root-key-files.ts';
import { quotaOf, storeBytesOf } from './quota.ts';
import { finishKeyInstallation, rootKeyAdapters } from './root-key-adapters.ts';

export interface ServerStartOptions extends ApiAccessOptions {
  /** The absolute path of a Unix socket on which the store also serves etcd clients. */
  readonly etcdSocket?: string;
  readonly etcdQuotaBackendBytes?: number | undefined;
  /** Takes precedence over the policy in server.json. */
  readonly scheduler?: ConfiguredScheduler;
  /** Opens the audit log, if there is one. */
  readonly openApiServerOptions?: () => ConfiguredApiServer;
  readonly snapshots: SnapshotSettings;
  /** The add-ons whose manifests the server applies. */
  readonly addons: readonly AddonName[];
  readonly disablesServiceLb: boolean;
  readonly disablesLocalStorage: boolean;
  readonly disablesMetricsApi: boolean;
  readonly fenceCommand?: string | undefined;
  readonly handover: Handover;
  /** Set on the first start of a new cluster. Prints the instructions for joining it. */
  readonly printInstructions: ((text: string) => void) | undefined;
}

/**
 * Runs the server in `directory` until `signal` aborts.
 *
 * @throws UserError if the server cannot start or its store fails
 */
export async function runServer(
  directory: string,
  config: ServerConfig,
  options: ServerStartOptions,
  signal: AbortSignal,
): Promise<void> {
  const { printInstructions } = options;
  rejectReplacedStore(join(directory, 'etcd'));
  finishRenewals(config.pkiDirectory);
  // Check the ports first, so that a second process does not change the files of the running one.
  await checkPortsFree(Object.values(listenAddressesOf(config)), 'change it in server.json');
  await finishKeyInstallation(directory, config);
  const access = await prepareAccess(directory, config, options);
  excludeFromProxy([config.serviceCidr, config.clusterCidr, `.svc.${domainOf(config.network)}`]);
  const platform = await createComponentPlatform(config.name, config.pkiDirectory);
  const listening = Promise.withResolvers<void>();
  addCertificateMetrics(platform, config.pkiDirectory);
  if (config.copyOf !== undefined) reportCopy(platform);
  const client = createApiClient(platform, {
    servers: [config.apiListen],
    isInProcess: true,
    tls: 'mutual',
    userAgent: 'drydock-manifests',
  });
  const backups = new BackupService(platform, { directory, config, settings: options.snapshots, client });
  const adapters = await prepareServer(
    platform,
    directory,
    config,
    options,
    { backups, access },
    listening.resolve,
  );
  const contained = (task: string, run: (each: AbortSignal) => Promise<void>) => (each: AbortSignal) =>
    runContained(platform, task, run, each);
  const serve = (each: AbortSignal): Promise<void> => startServer(platform, config, adapters, each);
  const tasks = [
    (each: AbortSignal) =>
      access === undefined
        ? serve(each)
        : access.run(
            platform,
            {
              client,
              listening: listening.promise,
              reloadCertificate: reloadCertificates,
              serve,
              handover: options.handover.signal,
            },
            each,
          ),
    (each: AbortSignal) => backups.run(listening.promise, each),
    (each: AbortSignal) => new DiskProbe(platform, 'server', directory).run(each),
    (each: AbortSignal) => keepReservedSpace(platform, 'server', directory, each),
    contained('manifests', (each) =>
      runManifestLoop(platform, client, join(directory, manifestsDirectory), each, {
        addonFiles: options.addons.map(addonManifestPath),
        appliesSubdirectories: config.appliesManifestSubdirectories,
      }),
    ),
  ];
  if (config.mode === 'multi-host')
    tasks.push(
      contained('address-ranges', (each) => reportOverlaps(platform, config, config.apiListen.host, each)),
      contained('lost-address', (each) =>
        reportLostAddress(platform, config.apiListen.host, () => options.handover.store, each),
      ),
    );
  if (options.disablesLocalStorage)
    tasks.push(contained('local-storage', (each) => removeLocalPathClass(platform, client, each)));
  if (printInstructions !== undefined) {
    const server = { client, directory, config, print: printInstructions };
    tasks.push(contained('join-instructions', (each) => printJoinInstructions(platform, server, each)));
  }
  await runTogether(tasks, signal);
}

/**
 * Validates the files that `runServer` reads before it opens the store. It neither writes nor listens, so the server
 * may be running.
 *
 * @throws UserError
 */
export async function checkServerFiles(
  directory: string,
  config: ServerConfig,
  options: ApiAccessOptions & Pick<ServerStartOptions, 'scheduler'>,
): Promise<void> {
  const { name, pkiDirectory, policy } = config;
  rejectReplacedStore(join(directory, 'etcd'));
  rejectAccessOfLocalServer(config, options);
  const tokenKeyPath = join(pkiDirectory, tokenKeyFile);
  await openTokenKeyRing(tokenKeyPath, requireTokenKey(tokenKeyPath));
  rejectLostLog(directory, name);
  requireKeyOfStore(directory, pkiDirectory, readRootKeys(pkiDirectory));
  if (options.scheduler === undefined && policy !== undefined)
    await loadStoredPolicy(policy, { logger: new ConsoleLogger() });
}

function rejectAccessOfLocalServer(
  { bindHost }: ServerConfig,
  { tlsSan, virtualIp }: ApiAccessOptions,
): void {
  if (bindHost === undefined && (tlsSan.length > 0 || virtualIp !== undefined))
    throw new UserError('--tls-san and --virtual-ip cannot be used with a server of `drydock up`');
}

function reportCopy({ logger, lastingErrors }: Platform): void {
  const cause = `it is a restored copy, so it holds no virtual IP, and its nodes start no pod while they have the taint ${copyTaint.key}`;
  const remedy =
    'to replace the original, stop all servers of both, and run `drydock snapshot restore --replace` on this host';
  logger.warn('running as a copy of a cluster', { problem: cause, remedy });
  lastingErrors?.publish({ component: 'restore', object: 'this cluster', cause, remedy, isImmediate: true });
}

/** Brings the certificates up to date. Returns undefined for a server of `drydock up`, which issues them itself. */
async function prepareAccess(
  directory: string,
  config: ServerConfig,
  options: ApiAccessOptions,
): Promise<AccessSync | undefined> {
  rejectAccessOfLocalServer(config, options);
  if (config.bindHost === undefined) return undefined;
  const access = new AccessSync(directory, config, options);
  await access.prepare();
  return access;
}

/**
 * Returns the server's adapters. Validates as much as possible before the store opens, so that a server that
 * cannot start leaves its data unchanged.
 */
async function prepareServer(
  platform: Platform,
  directory: string,
  config: ServerConfig,
  options: ServerStartOptions,
  { backups, access }: { readonly backups: BackupService; readonly access: AccessSync | undefined },
  onListening: () => void,
): Promise<ServerAdapters> {
  const { etcdSocket } = options;
  const { name, pkiDirectory } = config;
  const [scheduler, controllerManager] = await Promise.all([
    createComponentPlatform(name, join(pkiDirectory, 'kube-scheduler')),
    createComponentPlatform(name, join(pkiDirectory, 'kube-controller-manager')),
  ]);
  const tokenKeyPath = join(pkiDirectory, tokenKeyFile);
  const credentials = {
    identities: { 'kube-scheduler': scheduler, 'kube-controller-manager': controllerManager },
    tokenKeys: await openTokenKeyRing(tokenKeyPath, requireTokenKey(tokenKeyPath)),
    clusterCa: readClusterCa(pkiDirectory),
  };
  rejectLostLog(directory, name);
  const keys = readRootKeys(pkiDirectory);
  requireKeyOfStore(directory, pkiDirectory, keys);
  const scheduling =
    options.scheduler ??
    (config.policy === undefined ? undefined : { policy: await loadStoredPolicy(config.policy, platform) });
  const apiServer = {
    ...options.openApiServerOptions?.(),
    ...(options.disablesMetricsApi && { disabledGroupVersions: new Set(['metrics.k8s.io/v1beta1']) }),
  };
  const revocations = await HostRevocations.open(platform, directory);
  // `drydock up` issues its servers' certificates itself. Only its servers have no `bindHost`.
  const certificates = config.bindHost === undefined ? undefined : serverCertificateFiles(directory, config);
  let store: StoreWorker | undefined;
  const reload = async (): Promise<void> => {
    await reloadCertificates();
    await must(store).administration.reloadCertificates();
  };
  // `drydock up` issues all certificates from its own copy of the CA.
  const rootKeys =
    config.bindHost === undefined
      ? undefined
      : keys && (await ServerKeys.open(keys, rootKeyAdapters(directory, config, reload)));
  const quota = quotaOf(options.etcdQuotaBackendBytes);
  return {
    async openStore(member) {
      store = await startStoreWorker({
        hostname: name,
        revocations: revocations.list,
        pkiDirectory,
        ...(etcdSocket !== undefined && { clientSocket: etcdSocket }),
        member: {
          ...member,
          quotaBytes: storeBytesOf(quota),
          dataDirectory: join(directory, 'etcd'),
        },
      });
      backups.attach(store);
      options.handover.store = store.administration;
      relayStoreErrors(platform, store.administration);
      return store;
    },
    async loadControlPlane() {
      const { prepareControlPlane } = await import('./control-plane.ts');
      const { run, adapters } = prepareControlPlane({
        platform,
        directory,
        config,
        serveBackups: (request) => backups.handle(request),
        purgeStore: () => must(store).administration.purge(),
        onListening,
        revocations: {
          ...revocationFileAdapters(directory, config, certificates),
          host: revocations,
          enforceInStore: (list) => must(store).administration.enforceRevocations(list),
        },
        scheduler: scheduling,
        apiServer,
        virtualIpHosts: access && (() => access.virtualIps(platform).describeHosts()),
        disablesServiceLb: options.disablesServiceLb,
        disablesLocalStorage: options.disablesLocalStorage,
        quota,
        fenceCommand: options.fenceCommand,
        rootKeys,
        ...credentials,
      });
      return { run, adapters: { ...adapters, handover: options.handover.signal } };
    },
    certificates,
  };
}

async function loadStoredPolicy(text: string, { logger }: Pick<Platform, 'logger'>): Promise<PolicySource> {
  const { loadPolicy } = await import('../policies/load-policy.ts');
  try {
    return await loadPolicy(text, { warn: (line) => logger.warn(line) });
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    throw new UserError(`${error.message}; correct the policy, or start with --policy kube-default`, {
      cause: error,
    });
  }
}

function serverCertificateFiles(directory: string, config: ServerConfig): ServerCertificates {
  const { pkiDirectory } = config;
  // The clock may have been set between the issuing of these certificates and that of the server's own.
  const others = ['admin', ...serverComponents].map((name) => join(pkiDirectory, name));
  return {
    isDue: (nowMillis) =>
      isDue(pkiDirectory, 'client', nowMillis) ||
      [...others, frontProxyDirectoryOf(pkiDirectory)].some(hasUntimelyCertificate),
    renew: () => issueServerCertificates(directory, config).then(loadRenewedCertificates),
  };
}

/**
 * Throws a UserError if a member that has served before has no WAL, because it has lost its votes and the
 * writes that it acknowledged.
 */
function rejectLostLog(directory: string, name: string): void {
  const store = join(directory, 'etcd');
  const log = join(store, 'wal');
  if (!existsSync(join(directory, 'pid')) || listDirectory(log).length > 0) return;
  // The store reports these more precisely: a file in place of its directory, and a real etcd's data.
  if (isFile(store) || existsSync(join(store, 'member'))) return;
  throw new UserError(
    `cannot start the store: ${log} has no log, but this server has served before. Restore ${store} as it was, or replace this server: run \`drydock server remove ${name}\` on another server, then join again with a new --data-dir. If no other server is left, use \`drydock snapshot restore\``,
  );
}

/** Lists a directory. Returns no entries if `path` is missing or is a file. */
function listDirectory(path: string): readonly string[] {
  return existsSync(path) && !isFile(path) ? readdirSync(path) : [];
}
