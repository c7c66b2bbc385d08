import { count, duration, text, time, toggle } from '../flag.ts';

const noDiscovery = 'discovery is not supported; list all initial members in --initial-cluster';
const noTracing = 'distributed tracing is not supported; use --metrics extensive for request latencies';
const noV2 = 'the v2 API is not implemented; use the v3 API';
const noProxy = 'the v2 proxy is not implemented; connect clients to the members';
const lmdbBackend = 'the backend is LMDB, which has no such setting';

const member = [
  text('name', 'default', 'human-readable name of this member'),
  text('data-dir', undefined, 'path to the data directory (default: NAME.etcd)'),
  text('wal-dir', undefined, 'path to a dedicated directory for the write-ahead log (default: DATA-DIR/wal)'),
  count('snapshot-count', '10000', 'number of committed entries between truncations of the Raft log'),
  count(
    'snapshot-catchup-entries',
    '5000',
    'number of entries retained after a truncation, so that slow followers can catch up',
    {
      alias: 'experimental-snapshot-catchup-entries',
    },
  ),
  time('heartbeat-interval', '100', 'interval between heartbeats in milliseconds'),
  time(
    'election-timeout',
    '1000',
    'time in milliseconds without a leader before an election starts; at least five heartbeat intervals',
  ),
  toggle('initial-election-tick-advance', true, 'fast-forward election ticks at startup', {
    ignored: 'a single member becomes leader immediately, and others wait at most one election timeout',
  }),
  text('listen-peer-urls', 'http://localhost:2380', 'comma-separated URLs to listen on for peer traffic'),
  text(
    'listen-client-urls',
    'http://localhost:2379',
    'comma-separated http, https, unix or unixs URLs to listen on for client traffic: gRPC, the JSON gateway, /health and /metrics',
  ),
  text(
    'listen-client-http-urls',
    undefined,
    'comma-separated URLs to listen on for client HTTP traffic; if set, --listen-client-urls serves only gRPC',
  ),
  count('max-snapshots', undefined, 'maximum number of snapshot files to retain', {
    ignored: 'there are no snapshot files, because the backend serves as the snapshot',
  }),
  count('max-wals', undefined, 'maximum number of WAL files to retain', {
    ignored: 'WAL files are removed as soon as they are no longer needed',
  }),
  count(
    'quota-backend-bytes',
    '0',
    'maximum size of the live data in bytes; 0 means 2 GiB and -1 means no limit',
  ),
  text('backend-bbolt-freelist-type', undefined, 'type of the bbolt freelist', { ignored: lmdbBackend }),
  duration(
    'backend-batch-interval',
    undefined,
    'maximum time before applied changes are committed to the backend (default: 100ms)',
  ),
  count('backend-batch-limit', undefined, 'maximum number of operations in a backend batch', {
    ignored: 'a batch is bounded by its size in bytes and by --backend-batch-interval',
  }),
  count('max-txn-ops', '128', 'maximum number of operations in a transaction'),
  count('max-request-bytes', '1572864', 'maximum size of a client request in bytes'),
  count(
    'max-concurrent-streams',
    '4096',
    'maximum number of concurrent streams per client connection; capped at 4096',
  ),
  toggle('enable-grpc-gateway', true, 'serve the JSON gateway under /v3/'),
  duration('grpc-keepalive-min-time', '5s', 'minimum interval that a client must wait between pings'),
  duration('grpc-keepalive-interval', '2h', "interval between the server's keepalive pings; 0 disables them"),
  duration('grpc-keepalive-timeout', '20s', 'time to wait for a ping response before closing the connection'),
  toggle('socket-reuse-port', false, 'set SO_REUSEPORT on listeners', {
    ignored:
      "port sharing is not supported, because members would receive each other's clients; give each member its own port",
    acceptedValue: 'false',
  }),
  toggle('socket-reuse-address', false, 'set SO_REUSEADDR on listeners', {
    ignored: 'SO_REUSEADDR is always set',
    acceptedValue: 'true',
  }),
  duration('raft-read-timeout', undefined, 'read timeout of peer connections', {
    ignored: 'peer connections are pinged every 1.5 s and closed after three unanswered pings',
  }),
  duration('raft-write-timeout', undefined, 'write timeout of peer connections', {
    ignored: 'peer connections are pinged every 1.5 s and closed after three unanswered pings',
  }),
  text('local-address', undefined, 'source address of outgoing peer connections', {
    ignored:
      'the operating system selects the source address; add a route to the peers with that source instead',
  }),
] as const;

const clustering = [
  text(
    'initial-advertise-peer-urls',
    'http://localhost:2380',
    'comma-separated peer URLs of this member, advertised to the rest of the cluster',
  ),
  text(
    'initial-cluster',
    undefined,
    'initial members for bootstrapping, as NAME=URL,... (default: only this member)',
  ),
  text(
    'initial-cluster-state',
    'new',
    '`new` to bootstrap a cluster, or `existing` to join one after `etcdctl member add`',
    {
      choices: ['new', 'existing'],
    },
  ),
  text(
    'initial-cluster-token',
    'etcd-cluster',
    'token that distinguishes this cluster from others with the same members during bootstrap',
  ),
  text(
    'advertise-client-urls',
    'http://localhost:2379',
    'comma-separated client URLs of this member, advertised to clients',
  ),
  text('discovery', undefined, 'URL of a discovery service', { ignored: noDiscovery }),
  text('discovery-token', undefined, 'cluster token at the discovery service', { ignored: noDiscovery }),
  text('discovery-endpoints', undefined, 'endpoints of the discovery service', { ignored: noDiscovery }),
  duration('discovery-dial-timeout', undefined, 'dial timeout for the discovery service', {
    ignored: noDiscovery,
  }),
  duration('discovery-request-timeout', undefined, 'request timeout for the discovery service', {
    ignored: noDiscovery,
  }),
  duration('discovery-keepalive-time', undefined, 'keepalive interval for the discovery service', {
    ignored: noDiscovery,
  }),
  duration('discovery-keepalive-timeout', undefined, 'keepalive timeout for the discovery service', {
    ignored: noDiscovery,
  }),
  toggle('discovery-insecure-transport', true, 'connect to the discovery service without TLS', {
    ignored: noDiscovery,
  }),
  toggle(
    'discovery-insecure-skip-tls-verify',
    false,
    "skip verification of the discovery service's certificate",
    { ignored: noDiscovery },
  ),
  text('discovery-cert', undefined, 'client certificate file for the discovery service', {
    ignored: noDiscovery,
  }),
  text('discovery-key', undefined, 'client key file for the discovery service', { ignored: noDiscovery }),
  text('discovery-cacert', undefined, 'CA file for the discovery service', { ignored: noDiscovery }),
  text('discovery-user', undefined, 'user name for the discovery service', { ignored: noDiscovery }),
  text('discovery-password', undefined, 'password for the discovery service', { ignored: noDiscovery }),
  text('discovery-fallback', undefined, 'behavior when discovery fails', { ignored: noDiscovery }),
  text('discovery-proxy', undefined, 'HTTP proxy for the discovery service', { ignored: noDiscovery }),
  text('discovery-srv', undefined, 'DNS domain whose SRV records list the members', {
    ignored: noDiscovery,
  }),
  text('discovery-srv-name', undefined, 'suffix of the SRV record names', { ignored: noDiscovery }),
  toggle('strict-reconfig-check', true, 'reject membership changes that would cause a loss of quorum'),
  toggle('pre-vote', true, 'enable the Raft pre-vote phase', {
    ignored:
      'pre-vote is always enabled, so that a member returning from a partition cannot disrupt the leader',
    acceptedValue: 'true',
  }),
  text(
    'auto-compaction-retention',
    '0',
    'history to retain: a duration such as 5m or a number of hours in periodic mode, or a number of revisions in revision mode; 0 disables auto compaction',
  ),
  text(
    'auto-compaction-mode',
    'periodic',
    'whether --auto-compaction-retention is a duration or a number of revisions',
    {
      choices: ['periodic', 'revision'],
    },
  ),
  text('v2-deprecation', undefined, 'deprecation stage of the v2 store', {
    ignored: 'the v2 store is not implemented',
  }),
  count('max-learners', '1', 'maximum number of learners in the cluster', {
    alias: 'experimental-max-learners',
  }),
] as const;

const security = [
  text('cert-file', undefined, 'TLS certificate file presented to clients'),
  text('key-file', undefined, 'private key file for --cert-file'),
  toggle(
    'client-cert-auth',
    false,
    'identify a client without a token as the user that the common name of its certificate names; requires --trusted-ca-file',
  ),
  text('client-cert-file', undefined, 'client certificate file that the gateway presents to the member', {
    ignored: 'the gateway runs inside the member and does not connect to it',
  }),
  text('client-key-file', undefined, 'private key file for --client-cert-file', {
    ignored: 'the gateway runs inside the member and does not connect to it',
  }),
  text('client-crl-file', undefined, 'certificate revocation list for client certificates'),
  text(
    'client-cert-allowed-hostname',
    undefined,
    'comma-separated host names; a client certificate must be valid for one of them',
  ),
  text(
    'trusted-ca-file',
    undefined,
    'CA file for client certificates; every client of an https URL must then present one',
  ),
  toggle(
    'auto-tls',
    false,
    'generate a self-signed certificate for client connections if --cert-file is unset',
  ),
  text('peer-cert-file', undefined, 'TLS certificate file presented to peers'),
  text('peer-key-file', undefined, 'private key file for --peer-cert-file'),
  toggle(
    'peer-client-cert-auth',
    false,
    'require peers to present a certificate; always enabled with --peer-trusted-ca-file',
  ),
  text(
    'peer-client-cert-file',
    undefined,
    'certificate file for outgoing peer connections (default: --peer-cert-file)',
  ),
  text('peer-client-key-file', undefined, 'private key file for --peer-client-cert-file'),
  text('peer-trusted-ca-file', undefined, 'CA file used to verify peer certificates'),
  text(
    'peer-cert-allowed-cn',
    undefined,
    'comma-separated common names; a peer certificate must have one of them',
  ),
  text(
    'peer-cert-allowed-hostname',
    undefined,
    'comma-separated host names; a peer certificate must be valid for one of them',
  ),
  toggle(
    'peer-auto-tls',
    false,
    'encrypt peer traffic with generated self-signed certificates, which are not verified',
  ),
  count(
    'self-signed-cert-validity',
    '1',
    'validity in years of the certificates generated by --auto-tls and --peer-auto-tls',
  ),
  text('peer-crl-file', undefined, 'certificate revocation list for peer certificates'),
  text(
    'cipher-suites',
    undefined,
    "comma-separated TLS 1.2 cipher suites, by their Go names (default: Node's defaults)",
  ),
  text('cors', '*', 'comma-separated origins allowed for CORS; * allows all'),
  text(
    'host-whitelist',
    '*',
    'comma-separated host names accepted in requests over plain HTTP; * accepts all',
  ),
  text('tls-min-version', 'TLS1.2', 'minimum TLS version', { choices: ['TLS1.2', 'TLS1.3'] }),
  text('tls-max-version', undefined, 'maximum TLS version (default: the newest supported)', {
    choices: ['TLS1.2', 'TLS1.3'],
  }),
  toggle(
    'peer-skip-client-san-verification',
    false,
    'accept a peer that connects from an address which its certificate does not name',
    { alias: 'experimental-peer-skip-client-san-verification' },
  ),
] as const;

const auth = [
  text(
    'auth-token',
    'simple',
    'type and options of authentication tokens: `simple`, or `jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m`',
  ),
  count('bcrypt-cost', '10', 'bcrypt cost for hashing passwords, from 4 to 31'),
  time('auth-token-ttl', '300', 'number of seconds after which an unused simple token expires'),
] as const;

const monitoring = [
  toggle('enable-pprof', false, 'serve Go profiles at /debug/pprof', {
    ignored: 'Go profiles are not available; start Node with --cpu-prof or --inspect',
    acceptedValue: 'false',
  }),
  text(
    'metrics',
    'basic',
    'level of detail of the metrics; `extensive` adds latency histograms per gRPC method',
    {
      choices: ['basic', 'extensive'],
    },
  ),
  text(
    'listen-metrics-urls',
    undefined,
    'additional comma-separated URLs for /metrics and /health; https URLs use --cert-file',
  ),
] as const;

const logging = [
  text('logger', 'zap', 'logging library; accepted for compatibility with etcd', { choices: ['zap'] }),
  text(
    'log-outputs',
    'default',
    'comma-separated log destinations: `stderr`, `stdout` or file paths; `default` means stderr',
  ),
  text('log-level', 'info', 'minimum level of log messages', {
    choices: ['debug', 'info', 'warn', 'error', 'dpanic', 'panic', 'fatal'],
  }),
  text('log-format', 'json', 'log format', { choices: ['json', 'console'] }),
  toggle('enable-log-rotation', false, 'rotate the files of --log-outputs'),
  text(
    'log-rotation-config-json',
    undefined,
    'log rotation settings as a JSON object: `maxsize` in MiB (default: 100), `maxage` in days, `maxbackups` and `compress`',
  ),
] as const;

const tracing = [
  toggle('enable-distributed-tracing', false, 'enable distributed tracing', {
    alias: 'experimental-enable-distributed-tracing',
    ignored: noTracing,
    acceptedValue: 'false',
  }),
  text('distributed-tracing-address', undefined, 'address of the trace collector', {
    alias: 'experimental-distributed-tracing-address',
    ignored: noTracing,
  }),
  text('distributed-tracing-service-name', undefined, 'service name in traces', {
    alias: 'experimental-distributed-tracing-service-name',
    ignored: noTracing,
  }),
  text('distributed-tracing-instance-id', undefined, 'instance ID in traces', {
    alias: 'experimental-distributed-tracing-instance-id',
    ignored: noTracing,
  }),
  count('distributed-tracing-sampling-rate', undefined, 'number of spans sampled per million', {
    alias: 'experimental-distributed-tracing-sampling-rate',
    ignored: noTracing,
  }),
] as const;

const features = [
  text('feature-gates', undefined, 'feature gates of etcd 3.6 and 3.7, as NAME=true|false,...'),
  toggle(
    'initial-corrupt-check',
    true,
    'check for data corruption by comparing hashes with peers before serving',
    {
      alias: 'experimental-initial-corrupt-check',
    },
  ),
  duration('corrupt-check-time', '5m', 'interval between corruption checks; 0 disables them', {
    alias: 'experimental-corrupt-check-time',
  }),
  toggle('compact-hash-check-enabled', true, 'periodically compare compaction hashes', {
    alias: 'experimental-compact-hash-check-enabled',
    ignored: 'the check that --corrupt-check-time schedules already covers this',
  }),
  duration('compact-hash-check-time', undefined, 'interval between comparisons of compaction hashes', {
    alias: 'experimental-compact-hash-check-time',
    ignored: 'the check that --corrupt-check-time schedules already covers this',
  }),
  toggle(
    'experimental-enable-lease-checkpoint',
    true,
    'preserve the remaining TTL of leases across leader changes',
    {
      ignored: 'lease checkpoints are always enabled',
      acceptedValue: 'true',
    },
  ),
  toggle(
    'experimental-enable-lease-checkpoint-persist',
    true,
    'preserve the remaining TTL of leases across restarts',
    {
      ignored: 'lease checkpoints are always persisted',
      acceptedValue: 'true',
    },
  ),
  count('compaction-batch-limit', undefined, 'maximum number of revisions deleted in one compaction batch', {
    alias: 'experimental-compaction-batch-limit',
    ignored: 'compaction yields to other work automatically',
  }),
  duration('compaction-sleep-interval', undefined, 'pause between compaction batches', {
    alias: 'experimental-compaction-sleep-interval',
    ignored: 'compaction yields to other work automatically',
  }),
  duration(
    'watch-progress-notify-interval',
    '10m',
    'interval between progress notifications on idle watches',
    {
      alias: 'experimental-watch-progress-notify-interval',
    },
  ),
  duration('downgrade-check-time', undefined, 'interval between checks of the downgrade status', {
    alias: 'experimental-downgrade-check-time',
    ignored: 'members learn of a downgrade from the Raft log',
  }),
  toggle('memory-mlock', false, "lock the backend's pages in memory", {
    alias: 'experimental-memory-mlock',
    ignored: 'Node cannot lock memory; disable swap on the host instead',
    acceptedValue: 'false',
  }),
  duration(
    'warning-apply-duration',
    '100ms',
    'time to apply an entry above which the metrics count it as slow',
    {
      alias: 'experimental-warning-apply-duration',
    },
  ),
  duration(
    'warning-unary-request-duration',
    undefined,
    'duration of a unary request above which a warning is logged',
    {
      alias: 'experimental-warning-unary-request-duration',
      ignored: 'use --metrics extensive for request latencies',
    },
  ),
  toggle(
    'experimental-txn-mode-write-with-shared-buffer',
    true,
    'let write transactions use a shared read buffer',
    {
      ignored: 'transactions read written data directly, without a buffer',
    },
  ),
  count(
    'bootstrap-defrag-threshold-megabytes',
    undefined,
    'reclaimable megabytes that trigger defragmentation at startup',
    {
      alias: 'experimental-bootstrap-defrag-threshold-megabytes',
      ignored: 'freed pages are reused; `etcdctl defrag` returns them to the file system',
    },
  ),
  toggle('experimental-stop-grpc-service-on-defrag', false, 'stop serving clients during defragmentation', {
    ignored: 'a member keeps serving during defragmentation',
    acceptedValue: 'false',
  }),
] as const;

/** Flags that etcd 3.6 has removed. Many configurations for 3.5 still set them to their defaults. */
const v2 = [
  toggle('enable-v2', false, 'serve the v2 API', { ignored: noV2, acceptedValue: 'false' }),
  text('experimental-enable-v2v3', undefined, 'key prefix of the emulated v2 store', { ignored: noV2 }),
  text('proxy', undefined, 'mode of the v2 proxy', { unsupported: noProxy, acceptedValue: 'off' }),
  count('proxy-failure-wait', undefined, 'time for which a failed endpoint is avoided', { ignored: noProxy }),
  count('proxy-refresh-interval', undefined, 'interval between endpoint refreshes', { ignored: noProxy }),
  count('proxy-dial-timeout', undefined, 'dial timeout of the v2 proxy', { ignored: noProxy }),
  count('proxy-write-timeout', undefined, 'write timeout of the v2 proxy', { ignored: noProxy }),
  count('proxy-read-timeout', undefined, 'read timeout of the v2 proxy', { ignored: noProxy }),
] as const;

const unsafe = [
  toggle(
    'force-new-cluster',
    false,
    "force a new one-member cluster from this member's data, after quorum is permanently lost; discards the writes that only other members have",
  ),
  toggle(
    'start-with-majority',
    false,
    'let a member without data start before all other members have responded; loses writes if any member has lost its data directory',
  ),
  toggle('unsafe-no-fsync', false, 'disable fsync; a power failure then loses acknowledged writes'),
] as const;

/**
 * The flags of etcd 3.6, ordered and grouped as in its help. Names that start with `experimental-` come from
 * 3.5.
 */
export const flagGroups = [
  { title: 'Member:', flags: member },
  { title: 'Clustering:', flags: clustering },
  { title: 'Security:', flags: security },
  { title: 'Auth:', flags: auth },
  { title: 'Profiling and monitoring:', flags: monitoring },
  { title: 'Logging:', flags: logging },
  { title: 'Distributed tracing:', flags: tracing },
  { title: 'Features:', flags: features },
  { title: 'v2 API:', flags: v2 },
  { title: 'Unsafe:', flags: unsafe },
] as const;

export type FlagName = (typeof flagGroups)[number]['flags'][number]['name'];

/**
 * Maps each feature gate of etcd to the equivalent flag, or to its fixed value in drydock. A gate for a group
 * of features has neither.
 */
export const featureGates: Readonly<Record<string, { readonly flag?: FlagName; readonly always?: boolean }>> =
  {
    AllAlpha: {},
    AllBeta: {},
    FastLeaseKeepAlive: { always: true },
    PriorityRequest: { always: false },
    InitialCorruptCheck: { flag: 'initial-corrupt-check' },
    CompactHashCheck: { flag: 'compact-hash-check-enabled' },
    LeaseCheckpoint: { always: true },
    LeaseCheckpointPersist: { always: true },
    TxnModeWriteWithSharedBuffer: { always: true },
    StopGRPCServiceOnDefrag: { always: false },
    DistributedTracing: { always: false },
    SetMemberLocalAddr: { always: false },
  };
