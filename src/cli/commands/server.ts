import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { Option, type Command } from 'commander';

import type { ApiClient } from '../../client/api-client.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { runTogether } from '../../client/run-together.ts';
import { runContained } from '../../platform/containment.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import { authorityKeyFile } from '../../platform/os/tls.ts';
import type { Platform } from '../../platform/platform.ts';
import { finishRenewals } from '../../host/pki/certificates.ts';
import { UserError } from '../../base/user-error.ts';
import { tokenKeyFile, type ServerConfig } from '../../host/supervisor/cluster-plan.ts';
import { aborted, createComponentPlatform, runUntilSignal } from '../../host/component.ts';
import { writeFileAtomically } from '../../host/files/atomic-file.ts';
import { consoleFiles } from '../../host/console-files.ts';
import { decisionLogName, openDecisionLog } from '../../host/files/decision-log.ts';
import { readClusterCa } from '../../host/pki/derived-cas.ts';
import { timingOf } from '../../cluster/timing.ts';
import { tellFirstSteps } from '../../host/server/join-instructions.ts';
import { joinService, nameOf, peerUrlOf } from '../../cluster/join/join-service.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { keepServer } from '../../cluster/certificates/server-certificates.ts';
import { keepManifests, manifestsFolder } from '../../host/server/manifests.ts';
import { addServerRemoveCommand } from './server-remove.ts';
import { writeUnit } from '../../host/systemd.ts';
import { openServer, type ServerOptions } from '../../host/server/open-server.ts';
import { checkPortsFree } from '../../host/ports.ts';
import { askMembers } from '../../cluster/server/store-members.ts';
import { startStoreWorker } from '../../host/store/store-worker.ts';
import { keepTokenKey, keyRingOf } from '../../host/pki/token-key.ts';

/** `drydock server`: one control-plane host: store member, API server, scheduler, controllers. */
export function addServerCommand(program: Command): void {
  const command = program
    .command('server')
    .description('run one control-plane host: store member, API server, scheduler and controllers')
    .option('--join <url>', 'be one more server of the cluster of this one: https://HOST:6443')
    .option('--token <token>', 'what `drydock token create --server` has printed; needed once')
    .option(
      '--data-dir <dir>',
      'its data (default /var/lib/drydock/server as root, a folder in the home otherwise)',
    )
    .option('--name <name>', 'its name in the cluster (default: that of this machine)')
    .option('--advertise-address <ip>', 'where others reach it (default: the address of this machine)')
    .option('--bind-address <ip>', 'where it listens (default: everywhere)')
    .option('--port <port>', 'of the API', '6443')
    .option('--peer-port <port>', "of the store's members among themselves", '2380')
    .option(
      '--service-cidr <block>',
      'the addresses of Services (default 10.96.0.0/16); for the first server',
    )
    .option('--cluster-cidr <block>', 'the addresses of pods (default 10.244.0.0/16); for the first server')
    .addOption(
      new Option(
        '--failover <profile>',
        'how soon the cluster gives up what is silent: as Kubernetes does (pods of a dead host move after about six minutes), or fast (within 20 s); for the first server',
      ).choices(['default', 'fast']),
    )
    .option(
      '--etcd-socket <path>',
      'serve its store to etcdctl and other clients of etcd there, too: a Unix socket, for its owner alone',
    )
    .option('--systemd', 'write a unit that runs it with the host, instead of running it now')
    .addHelpText(
      'after',
      `
Examples:
  The first server of a cluster; it prints how others join:
    drydock server
  Two more, each on a host of its own, so that the loss of any one is borne:
    drydock server --join https://10.0.0.1:6443 --token abcdef.0123456789abcdef.5f3a…
  Again after a restart, on each of them (who it is, it knows):
    drydock server
  So that \`etcdctl --endpoints unix:///run/etcd.sock\` works on this host:
    drydock server --etcd-socket /run/etcd.sock
  Restart a server of \`drydock up\` that was killed:
    drydock server --data-dir .drydock/server-2`,
    )
    .action(
      async (
        options: ServerOptions & {
          readonly dataDir?: string;
          readonly etcdSocket?: string;
          readonly systemd?: boolean;
        },
      ) => {
        const directory = resolve(options.dataDir ?? defaultDataDirectory('server'));
        const { config, isNew } = await openServer(directory, options);
        if (options.systemd === true) {
          writeUnit(
            'server',
            directory,
            options.etcdSocket === undefined ? [] : ['--etcd-socket', resolve(options.etcdSocket)],
          );
          return;
        }
        finishRenewals(config.pkiDirectory);
        const platform = await createComponentPlatform(config.name, config.pkiDirectory);
        const client = createApiClient(platform, {
          servers: config.apiServers,
          tls: 'mutual',
          userAgent: 'drydock-manifests',
        });
        const isFirst = isNew && config.hasJoined !== true;
        const contained =
          (task: string, run: (ended: AbortSignal) => Promise<void>) => (ended: AbortSignal) =>
            runContained(platform, task, run, ended);
        const tasks = [
          (ended: AbortSignal) => runServer(directory, config, ended, options.etcdSocket),
          contained('manifests', (ended) =>
            keepManifests(platform, client, join(directory, manifestsFolder), ended),
          ),
          // Those of `drydock up` have neither an address of their own nor an administrator's files.
          ...(config.bindHost === undefined
            ? []
            : [contained('keep-server', (ended) => keepServer(platform, directory, config, ended))]),
          ...(isFirst
            ? [
                contained('first-steps', (ended) =>
                  tellFirstSteps(platform, client, directory, config, ended),
                ),
              ]
            : []),
        ];
        await runUntilSignal((signal) => runTogether(tasks, signal));
      },
    );
  command.enablePositionalOptions();
  addServerRemoveCommand(command);
}

/** A member that has served and restarts without its log has lost its votes and the writes it acknowledged. */
function refuseLostLog(directory: string, name: string): void {
  const store = join(directory, 'etcd');
  const log = join(store, 'wal');
  if (!existsSync(join(directory, 'pid')) || listIfThere(log).length > 0) return;
  // The store reports these more precisely: a file in place of its directory, and a real etcd's data.
  if (isFile(store) || existsSync(join(store, 'member'))) return;
  throw new UserError(
    `cannot start the store: ${log} has no log, but this server has served before. Restore ${store} as it was, or replace this server: run \`drydock server remove ${name}\` on another server, then join again with a new --data-dir. If no other server is left, use \`drydock snapshot restore\``,
  );
}

function listIfThere(folder: string): readonly string[] {
  return existsSync(folder) && !isFile(folder) ? readdirSync(folder) : [];
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}

const tokenIssuer = 'https://kubernetes.default.svc.cluster.local';

/** Of the file that `drydock explain` reads; there are two. */
const decisionLogMegabytesMax = 16;

/** `drydock status` must respond promptly even if the store has no quorum. */
const membersTimeoutMillis = 3000;

/** How long giving up leases may hold up the end. */
const releaseMillisMax = 500;

/**
 * Runs a server until `signal` aborts. `etcdSocket`: where etcd's clients find its store.
 *
 * @throws UserError when it cannot start or its store fails
 */
export async function runServer(
  directory: string,
  config: ServerConfig,
  signal: AbortSignal,
  etcdSocket?: string,
): Promise<void> {
  const platformOf = (folder: string): Promise<Platform> =>
    createComponentPlatform(config.name, join(config.pkiDirectory, folder));
  const [platform, asScheduler, asControllers] = await Promise.all([
    platformOf('.'),
    platformOf('kube-scheduler'),
    platformOf('kube-controller-manager'),
  ]);
  const self = config.members.find(({ name }) => name === config.name);
  if (self === undefined) {
    throw new UserError(
      `${directory}/server.json names ${config.name}, which is not one of its members: correct the name`,
    );
  }
  const tokenKey = join(config.pkiDirectory, tokenKeyFile);
  const tokenKeys = await keyRingOf(tokenKey, keepTokenKey(tokenKey));
  const rootCa = readFileSync(join(config.pkiDirectory, 'ca.crt'), 'utf8');
  const clusterCa = readClusterCa(config.pkiDirectory);
  const bindHost = (address: Address): Address => ({ ...address, host: config.bindHost ?? address.host });
  const apiListen = bindHost(config.apiListen);
  const peerListen = bindHost(self.peerAddress);
  // Before the store is opened: a server that cannot serve leaves its data as it was.
  await checkPortsFree([apiListen, peerListen], 'change it in server.json');
  refuseLostLog(directory, config.name);
  const timing = timingOf[config.failover];
  const starting = startStoreWorker({
    hostname: config.name,
    pkiDirectory: config.pkiDirectory,
    ...(etcdSocket !== undefined && { clientSocket: resolve(etcdSocket) }),
    member: {
      name: config.name,
      cluster: {
        token: config.clusterToken,
        members: config.members.map((member) => ({ ...member, peerUrls: [peerUrlOf(member.peerAddress)] })),
        state: config.hasJoined === true ? 'existing' : 'new',
      },
      dataDirectory: join(directory, 'etcd'),
      ...timing.store,
      listenPeer: [peerListen],
      // Servers that join one after the other need not wait for each other's links to grow old.
      healthyLinkMillis: 0,
    },
  });
  // Most of the server is loaded while the store is opened, on its own thread.
  const [store, parts] = await Promise.all([starting, import('../../host/server/server-parts.ts')]);
  const { ApiServer, ControllerManager, Scheduler } = parts;
  if (clusterCa === undefined) {
    const remedy = `copy the cluster's ${authorityKeyFile} to ${config.pkiDirectory}`;
    platform.logger.warn('requests for certificates stay pending while this server leads', { remedy });
  }
  if (config.hasJoined === true) {
    // A member that fails while it catches up, for example because it has lost data, never becomes a voter.
    const storeFailed = new AbortController();
    const waiting = AbortSignal.any([signal, storeFailed.signal]);
    const voting = parts.becomeVoter(platform, store.administration, config.name, waiting);
    const reason = await Promise.race([voting.then(() => undefined), store.failed]);
    if (reason !== undefined) {
      storeFailed.abort();
      await store.abandon();
      throw new UserError(`${config.name} stopped: ${reason}`);
    }
  }
  const clientOf = (own: Platform, requestTimeoutMillis?: number): ApiClient =>
    createApiClient(own, {
      servers: config.apiServers,
      tls: 'mutual',
      userAgent: `drydock-server/${config.name}`,
      ...(requestTimeoutMillis !== undefined && { requestTimeoutMillis }),
    });
  const trust = await parts
    .openServerTrust(platform, {
      config,
      clusterCa,
      client: clientOf(platform),
      listServers: async () => (await store.administration.members()).map(nameOf),
    })
    .catch(async (error: unknown) => {
      await store.stop();
      throw error;
    });
  const apiServer = new ApiServer(parts.withHttp2(platform), {
    ...trust.apiServer,
    etcd: store.client,
    listen: apiListen,
    advertise: config.apiListen,
    tls: 'mutual',
    serviceCidrs: [config.serviceCidr],
    serviceAccounts: { keys: tokenKeys, issuers: [tokenIssuer] },
    checkCertificateRequest: parts.checkCertificateRequest,
    enableBootstrapTokenAuth: true,
    // Without it the Node authorizer lets any node make any pod.
    admission: { enable: ['NodeRestriction'] },
    firstObjects: [...parts.clusterFirstObjects(config, rootCa), ...trust.firstObjects],
    ownPaths: joinService({
      config,
      administration: store.administration,
    }),
    isOnOneMachine: config.apiListen.host.startsWith('127.'),
    files: consoleFiles(),
    compress: parts.gzipIfLong,
    storeMembers: () => askMembers(platform, config, clientOf(platform, membersTimeoutMillis)),
  });
  try {
    await apiServer.start();
  } catch (error) {
    await store.stop();
    throw error instanceof NetworkError ? new UserError(error.message, { cause: error }) : error;
  }
  writeFileAtomically(join(directory, 'pid'), `${process.pid}\n`);
  platform.logger.info('ready to serve client requests', { port: config.apiListen.port });

  // Scheduler and controllers end with the server, or with its store.
  const stop = new AbortController();
  const { leaderElection } = timing;
  const running = Promise.all([
    new Scheduler(platform, {
      client: clientOf(asScheduler),
      identity: config.name,
      leaderElection,
      onDecision: openDecisionLog(join(directory, decisionLogName), decisionLogMegabytesMax),
    }).run(stop.signal),
    new ControllerManager(platform, {
      client: clientOf(asControllers),
      identity: config.name,
      leaderElection,
      timing: timing.controllers,
      usesServiceAccounts: true,
      rootCa,
      tokenKeys,
      signCertificate: trust.signCertificate,
      protectsNodeNames: true,
      clusterCidrs: config.clusterCidr?.split(','),
    }).run(stop.signal),
    runContained(platform, 'kubelet-ca-rollout', trust.run, stop.signal),
  ]);
  const failure = await Promise.race([
    aborted(signal).then(() => undefined),
    store.failed,
    running.then(() => 'the scheduler and controllers ended'),
  ]);
  stop.abort();
  // They give up their leases through the API server, so it goes last. Where the other servers end at the same
  // moment nobody can take the release any more: a successor waits for the lease to run out instead.
  if (failure === undefined) await Promise.race([running, platform.clock.sleep(releaseMillisMax)]);
  await apiServer.stop();
  if (failure === undefined) {
    await store.stop();
    return;
  }
  await store.abandon();
  throw new UserError(`${config.name} stopped: ${failure}`);
}
