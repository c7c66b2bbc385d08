import { resolve } from 'node:path';

import type { Command } from 'commander';

import { isLoopback } from '../../base/ip.ts';
import { TokenOptionsError } from '../../etcd/auth/token-options.ts';
import { EtcdService, type EtcdServiceOptions } from '../../etcd/server/etcd-service.ts';
import { etcdVersion } from '../../etcd/membership/cluster-version.ts';
import { defaultWalDirectory } from '../../etcd/storage/durable-log.ts';
import { rejectEtcdDirectory } from '../../etcd/storage/foreign-data.ts';
import { isUnixSocket } from '../../platform/network.ts';
import { tuneForStore } from '../../platform/os/engine-limits.ts';
import { OsDisk, withoutSync } from '../../platform/os/disk/os-disk.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { Wal } from '../../wal/wal.ts';
import { UserError } from '../../base/user-error.ts';
import { aborted, runUntilSignal } from '../../host/component.ts';
import { addEtcdCheckCommand } from './etcd-check.ts';
import { addEtcdFlags, readEtcdFlags, withDoubleDashes } from '../flags/etcd/flags.ts';
import { readListenUrls } from '../flags/etcd/listen-urls.ts';
import { createLogger } from '../flags/etcd/log.ts';
import { addEtcdSnapshotCommand } from './etcd-snapshot.ts';
import { hostsOf, readClientTls, readPeerTls, rejectUnusedChecks } from '../flags/etcd/tls.ts';
import { usageError } from '../../host/options.ts';
import { readServiceOptions } from '../flags/etcd/service-options.ts';

/** Adds `drydock etcd`, which runs one store member with etcd's protocols and flags. */
export function addEtcdCommand(program: Command): void {
  const command = program
    .command('etcd')
    .version(
      `etcd Version: ${etcdVersion}\nServer: drydock`,
      '--version',
      'print the etcd version that this server implements, and exit',
    )
    .description('run a store member for etcdctl and any other etcd client; accepts the flags of etcd')
    .addHelpText(
      'after',
      `
Every flag can also be set by an environment variable, such as ETCD_INITIAL_CLUSTER for --initial-cluster.

Examples:
  A single member, for clients on this host:
    drydock etcd --data-dir /tmp/lab
    etcdctl put hello world && etcdctl get hello
  The first of three members:
    drydock etcd --name a --data-dir a --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 \\
      --listen-peer-urls http://127.0.0.1:2380 --initial-advertise-peer-urls http://127.0.0.1:2380 \\
      --initial-cluster a=http://127.0.0.1:2380,b=http://127.0.0.1:3380,c=http://127.0.0.1:4380
  Save a snapshot and restore it into a new data directory:
    etcdctl snapshot save backup.db
    drydock etcd snapshot restore backup.db --data-dir restored
  Import the data directory of a stopped etcd:
    drydock etcd snapshot restore /var/lib/etcd --data-dir imported
  Verify the data directory of a stopped member:
    drydock etcd check /tmp/lab`,
    )
    .action(async () => {
      await runUntilSignal((signal) => runEtcd(command, signal));
      // A pending connection attempt to a peer would keep the process alive until it times out.
      process.exit(0);
    });
  addEtcdFlags(command);
  // Flags after `snapshot restore` belong to the subcommand, although the member also has a `--data-dir`.
  program.enablePositionalOptions();
  command.enablePositionalOptions();
  const parseOptions = command.parseOptions.bind(command);
  command.parseOptions = (args) => parseOptions(withDoubleDashes(args));
  addEtcdCheckCommand(command);
  addEtcdSnapshotCommand(command);
}

async function runEtcd(command: Command, signal: AbortSignal): Promise<void> {
  tuneForStore();
  const warnings: string[] = [];
  const warn = (warning: string): void => void warnings.push(warning);
  const flags = readEtcdFlags(command, warn);
  const name = String(flags.name);
  const listenUrls = readListenUrls(flags, warn);
  rejectUnusedChecks(flags, listenUrls);
  const { clientUrls, clientHttpUrls, peerUrls, metricsUrls } = listenUrls;
  const servedUrls = [...clientUrls, ...clientHttpUrls, ...metricsUrls];
  const dataDirectory = resolve(String(flags['data-dir'] ?? `${name}.etcd`));
  const walDirectory = resolve(String(flags['wal-dir'] ?? defaultWalDirectory(dataDirectory)));
  const plainDisk = new OsDisk();
  // Check this before --auto-tls writes its certificates into the directory.
  await rejectEtcdDirectory(plainDisk, dataDirectory, walDirectory);
  const hasData = await Wal.exists(plainDisk, walDirectory);
  const serviceOptions = readServiceOptions(flags, {
    name,
    dataDirectory,
    walDirectory,
    hasData,
    warn,
    ...listenUrls,
  });
  const clientTls = servedUrls.some(({ secure }) => secure)
    ? await readClientTls(flags, dataDirectory, hostsOf(servedUrls))
    : undefined;
  const peerTls = peerUrls.some(({ secure }) => secure)
    ? await readPeerTls(flags, dataDirectory, hostsOf(peerUrls))
    : undefined;
  const logger = createLogger(flags, warn);
  for (const warning of warnings) logger.warn(warning);
  for (const [flag, urls] of [
    ['listen-client-urls', clientUrls],
    ['listen-client-http-urls', clientHttpUrls],
    ['listen-peer-urls', peerUrls],
  ] as const) {
    for (const { secure: encrypted, text, address } of urls) {
      if (!encrypted && !isLoopback(address.host) && !isUnixSocket(address)) {
        logger.warn('listening without TLS on a non-loopback address, use https and client certificates', {
          flag,
          url: text,
        });
      }
    }
  }
  const platform = createOsPlatform({
    hostname: name,
    logger,
    ...(peerTls === undefined ? { plainLinks: true } : { tls: peerTls }),
  });
  if (flags['unsafe-no-fsync'] === true)
    logger.warn('--unsafe-no-fsync is set, a power failure will lose acknowledged writes');
  const options: EtcdServiceOptions = { ...serviceOptions, ...(clientTls !== undefined && { clientTls }) };
  const disk = flags['unsafe-no-fsync'] === true ? withoutSync(platform.disk) : platform.disk;
  const starting = EtcdService.start({ ...platform, disk }, options);
  // A termination signal can arrive while the member is still waiting for its peers at startup.
  const service = await Promise.race([starting, aborted(signal).then(() => undefined)]).catch(
    (error: unknown) => {
      throw error instanceof TokenOptionsError ? usageError(`invalid --auth-token: ${error.message}`) : error;
    },
  );
  if (service === undefined) return;
  const failure = await Promise.race([aborted(signal).then(() => undefined), service.failed]);
  await service.stop();
  if (failure !== undefined) throw new UserError(`${name} stopped: ${failure.message}`);
}
