import type { ClusterConfig, ConfiguredMember } from '../../../etcd/membership/cluster.ts';
import type { EtcdServiceOptions, ListenAddress } from '../../../etcd/server/etcd-service.ts';
import { LmdbBackends } from '../../../host/store/lmdb/lmdb-backend.ts';
import { storeMemoryQuotaBytes } from '../../../platform/os/memory-limits.ts';
import { createBcrypt } from '../../../platform/os/crypto/bcrypt.ts';
import { openTokenSigner } from '../../../platform/os/crypto/token-signer.ts';
import { readProcessMetrics } from '../../../platform/os/process/own-metrics.ts';
import { readAutoCompaction, readInitialCluster, readUrls, type EtcdFlags, type EtcdUrl } from './flags.ts';
import type { ListenUrls } from './listen-urls.ts';
import { durationMillis } from '../flag-set.ts';
import { integerOption, timeOption, usageError } from '../../../host/options.ts';
import { readTextFile } from '../../../host/files/input-file.ts';

/** The values that etcd uses in place of 0, or of an invalid cost. */
const defaults = {
  snapshotEntries: 10_000,
  tokenTtlSeconds: 300,
  progressNotifyMillis: 600_000,
  bcryptCost: 10,
};
const streamsMax = 2 ** 32 - 1;

/** Values that the command has already derived from the flags. */
interface MemberSetup extends ListenUrls {
  readonly name: string;
  readonly dataDirectory: string;
  readonly walDirectory: string;
  /** Whether the member already has a WAL. */
  readonly hasData: boolean;
  /** Called for each value that is not used as given. */
  readonly warn: (warning: string) => void;
}

/** Converts etcd's flags to the options of an EtcdService, except for TLS. @throws UserError */
export function readServiceOptions(flags: EtcdFlags, setup: MemberSetup): EtcdServiceOptions {
  const { name, dataDirectory, walDirectory, hasData, clientUrls, clientHttpUrls, peerUrls, metricsUrls } =
    setup;
  const heartbeat = timeOption(
    '--heartbeat-interval',
    String(flags['heartbeat-interval']),
    'milliseconds',
    1,
    60_000,
  );
  const election = timeOption(
    '--election-timeout',
    String(flags['election-timeout']),
    'milliseconds',
    2,
    600_000,
  );
  if (election < 5 * heartbeat) {
    throw usageError(
      `--election-timeout ${election} must be at least five times --heartbeat-interval ${heartbeat}`,
    );
  }
  // etcd accepts any integer for these flags, so one outside the range is replaced instead of rejected.
  const count = (flag: keyof EtcdFlags, min: number, max: number, fallback?: number): number => {
    const text = String(flags[flag]);
    if (!/^\d+$/.test(text))
      return flag === 'auth-token-ttl'
        ? timeOption(`--${flag}`, text, 'seconds', min, max)
        : integerOption(`--${flag}`, text, min, max);
    const nearest = Math.min(Math.max(Number(text), min), max);
    if (nearest === Number(text)) return nearest;
    setup.warn(`--${flag} ${text} is not between ${min} and ${max}, using ${fallback ?? nearest}`);
    return fallback ?? nearest;
  };
  const requestBytesMax = count('max-request-bytes', 1, 512 * 1024 * 1024);
  const millis = (flag: keyof EtcdFlags): number => durationMillis(flag, String(flags[flag]));
  const compaction = readAutoCompaction(
    String(flags['auto-compaction-mode']),
    String(flags['auto-compaction-retention']),
  );
  const batchInterval = flags['backend-batch-interval'];
  return {
    member: {
      name,
      cluster: readCluster(name, flags, hasData),
      dataDirectory,
      walDirectory,
      backends: new LmdbBackends(
        batchInterval === undefined ? {} : { commitMillis: millis('backend-batch-interval') },
      ),
      listenPeer: peerUrls.map(({ address }) => address),
      advertiseClientUrls: readUrls('advertise-client-urls', String(flags['advertise-client-urls'])).map(
        ({ text }) => text,
      ),
      tickMillis: heartbeat,
      electionTicks: Math.ceil(election / heartbeat),
      snapshotEntries: count('snapshot-count', 0, 10_000_000) || defaults.snapshotEntries,
      catchUpEntries: count('snapshot-catchup-entries', 0, 10_000_000),
      quotaBytes: quota(count('quota-backend-bytes', Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER)),
      memoryQuotaBytes: storeMemoryQuotaBytes(),
      requestBytesMax,
      learnersMax: count('max-learners', 0, 100),
      strictReconfigCheck: flags['strict-reconfig-check'] === true,
      initialCorruptCheck: flags['initial-corrupt-check'] === true,
      forceNewCluster: flags['force-new-cluster'] === true,
      startsWithMajority: flags['start-with-majority'] === true,
      corruptCheckMillis: millis('corrupt-check-time'),
      slowApplyMillis: millis('warning-apply-duration'),
      ...(compaction !== undefined && { autoCompaction: compaction }),
    },
    listenClient: mergeSchemes(clientUrls),
    listenClientHttp: clientHttpUrls.map(listenAddressOf),
    listenMetrics: metricsUrls.map(listenAddressOf),
    gateway: flags['enable-grpc-gateway'] === true,
    access: { origins: parseAllowList(flags.cors), hosts: parseAllowList(flags['host-whitelist']) },
    extensiveMetrics: flags.metrics === 'extensive',
    streamsMax: count('max-concurrent-streams', 0, streamsMax) || streamsMax,
    clientCertAuth: flags['client-cert-auth'] === true,
    authToken: String(flags['auth-token']),
    authTokenTtlSeconds: count('auth-token-ttl', 0, 1_000_000_000) || defaults.tokenTtlSeconds,
    bcrypt: createBcrypt(),
    bcryptCost: count('bcrypt-cost', 4, 31, defaults.bcryptCost),
    openSigner: openTokenSigner,
    requestBytesMax,
    txnOpsMax: count('max-txn-ops', 1, 1_000_000),
    progressNotifyMillis: millis('watch-progress-notify-interval') || defaults.progressNotifyMillis,
    keepalive: {
      minTimeMillis: millis('grpc-keepalive-min-time'),
      intervalMillis: millis('grpc-keepalive-interval'),
      timeoutMillis: millis('grpc-keepalive-timeout'),
    },
    readFile: (path) => readTextFile('auth-token', path),
    processStats: readProcessMetrics,
  };
}

function listenAddressOf({ address, secure }: EtcdUrl): ListenAddress {
  return { ...address, secure };
}

/** Returns one listener for each address. As in etcd, an address that is listed with both schemes serves both. */
function mergeSchemes(urls: readonly EtcdUrl[]): readonly ListenAddress[] {
  const listeners = new Map<string, ListenAddress>();
  for (const url of urls) {
    const key = `${url.address.host} ${url.address.port}`;
    const known = listeners.get(key);
    if (known === undefined) listeners.set(key, listenAddressOf(url));
    else if (known.secure !== url.secure)
      listeners.set(key, { ...known, secure: true, acceptsPlainText: true });
  }
  return [...listeners.values()];
}

/** Reads the `--initial-*` flags. They need not include this member once it has data. */
function readCluster(name: string, flags: EtcdFlags, hasData: boolean): ClusterConfig {
  // Without the list that discovery would provide, each member would bootstrap a cluster of its own.
  for (const flag of ['discovery', 'discovery-token', 'discovery-endpoints', 'discovery-srv'] as const) {
    if (flags[flag] !== undefined && flags['initial-cluster'] === undefined && !hasData)
      throw usageError(
        `--${flag}: discovery is not supported; list all initial members in --initial-cluster`,
      );
  }
  const token = String(flags['initial-cluster-token']);
  const state = flags['initial-cluster-state'] === 'existing' ? 'existing' : 'new';
  const advertised = String(flags['initial-advertise-peer-urls']);
  const text = String(
    flags['initial-cluster'] ??
      readUrls('initial-advertise-peer-urls', advertised)
        .map((url) => `${name}=${url.text}`)
        .join(','),
  );
  const members: ConfiguredMember[] = [...readInitialCluster(text)].map(([member, urls]) => ({
    name: member,
    peerAddress: urls[0]!.address,
    peerUrls: urls.map((url) => url.text),
  }));
  if (!hasData && !members.some((member) => member.name === name)) {
    throw usageError(`--initial-cluster ${text} does not include this member (--name ${name})`);
  }
  return { token, state, members, bootstrapOnly: true };
}

/**
 * Converts `--quota-backend-bytes`: 0 selects etcd's default of 2 GiB, and a negative value disables the
 * quota.
 */
function quota(bytes: number): number {
  if (bytes < 0) return 0;
  return bytes === 0 ? 2 * 1024 * 1024 * 1024 : bytes;
}

/** Parses a comma-separated allow-list. An empty list means `*`. */
function parseAllowList(list: string | boolean | undefined): ReadonlySet<string> {
  const names = String(list ?? '')
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '');
  return new Set(names.length === 0 ? ['*'] : names);
}
