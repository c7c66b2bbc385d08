import { count, duration, list, text, toggle } from './flag.ts';

const notConfigurable = 'this setting is not configurable in drydock';
const unbufferedLogs = 'logs are always written unbuffered to standard error';

/** Logging and metrics flags that all Kubernetes components share. */
export const monitoringFlags = [
  count('v', '0', 'log verbosity; 4 and above enable debug logs'),
  text('vmodule', undefined, 'per-file log verbosity', { ignored: notConfigurable }),
  text('logging-format', 'text', 'log format', { choices: ['text', 'json'] }),
  duration('log-flush-frequency', undefined, 'maximum interval between log flushes', {
    ignored: 'logs are written unbuffered',
  }),
  text('log-json-info-buffer-size', undefined, 'buffer size for JSON info logs', { ignored: unbufferedLogs }),
  toggle('log-json-split-stream', false, 'write JSON info logs to standard output', {
    ignored: unbufferedLogs,
  }),
  text('log-text-info-buffer-size', undefined, 'buffer size for text info logs', { ignored: unbufferedLogs }),
  toggle('log-text-split-stream', false, 'write text info logs to standard output', {
    ignored: unbufferedLogs,
  }),
  toggle('profiling', true, 'serve Go profiles at /debug/pprof', {
    ignored: 'Go profiles are not available; start Node with --cpu-prof or --inspect',
    acceptedValue: 'false',
  }),
  toggle('contention-profiling', false, 'enable lock contention profiling', {
    ignored: 'Go profiles are not available',
  }),
  list('allow-metric-labels', undefined, 'allowed values of metric labels', { ignored: notConfigurable }),
  text('allow-metric-labels-manifest', undefined, 'file with the allowed values of metric labels', {
    ignored: notConfigurable,
  }),
  list('disabled-metrics', undefined, 'metrics to disable', { ignored: notConfigurable }),
  text('show-hidden-metrics-for-version', undefined, 'previous version whose hidden metrics are shown', {
    ignored: notConfigurable,
  }),
] as const;

const noRateLimit = 'the client limits concurrent requests instead of the request rate';

/** API client flags. The scheduler and the controller manager share this group and the following ones. */
export const apiClientFlags = [
  count('kube-api-burst', undefined, 'maximum burst of API requests', { ignored: noRateLimit }),
  text('kube-api-qps', undefined, 'maximum API requests per second', { ignored: noRateLimit }),
  text('kube-api-content-type', undefined, 'content type of API requests', { ignored: notConfigurable }),
] as const;

export const leaderElectionFlags = (component: string) =>
  [
    toggle(
      'leader-elect',
      true,
      'acquire a leader lease before doing any work, so that other replicas can stand by',
    ),
    duration(
      'leader-elect-lease-duration',
      '15s',
      'time that other candidates wait after the last renewal before taking over the lease',
    ),
    duration(
      'leader-elect-renew-deadline',
      '10s',
      'time after which a leader that cannot renew its lease stops leading; must be less than the lease duration',
    ),
    duration('leader-elect-retry-period', '2s', 'interval between attempts to acquire or renew the lease'),
    text('leader-elect-resource-lock', 'leases', 'type of the lock object', { choices: ['leases'] }),
    text('leader-elect-resource-name', component, 'name of the Lease object'),
    text('leader-elect-resource-namespace', 'kube-system', 'namespace of the Lease object'),
  ] as const;

export const tlsPolicyFlags = [
  list('tls-cipher-suites', undefined, 'allowed TLS 1.2 cipher suites, by their Go names'),
  text('tls-min-version', 'VersionTLS12', 'minimum TLS version; versions below 1.2 are treated as 1.2', {
    choices: ['VersionTLS10', 'VersionTLS11', 'VersionTLS12', 'VersionTLS13'],
  }),
  list('tls-curve-preferences', undefined, 'preferred curves for key exchange', {
    unsupported: notConfigurable,
  }),
] as const;

export const servingFlags = (component: string, port: number) =>
  [
    text('bind-address', '0.0.0.0', 'IP address on which to serve /healthz, /livez, /readyz and /metrics'),
    count('secure-port', String(port), 'port on which to serve HTTPS; 0 disables serving'),
    text(
      'cert-dir',
      undefined,
      `directory of ${component}.crt and .key, which are generated if missing; if unset, a self-signed certificate is kept in memory`,
    ),
    text('tls-cert-file', undefined, 'serving certificate file; if unset, a self-signed certificate is used'),
    text('tls-private-key-file', undefined, 'private key file for --tls-cert-file'),
    ...tlsPolicyFlags,
    text('tls-sni-cert-key', undefined, 'additional serving certificates, selected by SNI', {
      unsupported: 'SNI is not supported; list all host names in one certificate',
    }),
    toggle('disable-http2-serving', false, 'disable HTTP/2 and serve only HTTP/1.1', {
      ignored: 'only HTTP/1.1 is served',
    }),
    count(
      'http2-max-streams-per-connection',
      undefined,
      'maximum number of concurrent streams per HTTP/2 connection',
      { ignored: notConfigurable },
    ),
    toggle('permit-address-sharing', false, 'SO_REUSEADDR', { ignored: 'SO_REUSEADDR is always set' }),
    toggle('permit-port-sharing', false, 'SO_REUSEPORT', {
      unsupported:
        'port sharing is not supported, because each process would receive requests meant for the other',
      acceptedValue: 'false',
    }),
  ] as const;

export const delegatedAuthFlags = [
  text(
    'client-ca-file',
    undefined,
    'CA file used to authenticate client certificates, such as those of /metrics scrapers',
  ),
  text(
    'authentication-kubeconfig',
    undefined,
    'kubeconfig file of the API server that authenticates tokens',
    {
      ignored: 'the API server in --kubeconfig is used',
    },
  ),
  toggle('authentication-skip-lookup', false, 'do not look up the client CA in the cluster', {
    ignored: 'the client CA is never looked up in the cluster',
  }),
  duration('authentication-token-webhook-cache-ttl', undefined, 'how long token reviews are cached', {
    ignored: 'reviews are not cached',
  }),
  toggle('authentication-tolerate-lookup-failure', true, 'continue if the lookup of the client CA fails', {
    ignored: 'the client CA is never looked up in the cluster',
  }),
  list(
    'authorization-always-allow-paths',
    '/healthz,/readyz,/livez',
    'HTTP paths that are served without authentication or authorization',
  ),
  text('authorization-kubeconfig', undefined, 'kubeconfig file of the API server that authorizes requests', {
    ignored: 'the API server in --kubeconfig is used',
  }),
  duration(
    'authorization-webhook-cache-authorized-ttl',
    undefined,
    'how long "allowed" responses are cached',
    {
      ignored: 'reviews are not cached',
    },
  ),
  duration(
    'authorization-webhook-cache-unauthorized-ttl',
    undefined,
    'how long "denied" responses are cached',
    {
      ignored: 'reviews are not cached',
    },
  ),
  ...(
    [
      'requestheader-allowed-names',
      'requestheader-client-ca-file',
      'requestheader-extra-headers-prefix',
      'requestheader-group-headers',
      'requestheader-uid-headers',
      'requestheader-username-headers',
    ] as const
  ).map((name) =>
    list(name, undefined, 'front proxy authentication setting', {
      ignored: 'front proxy authentication is not supported',
    }),
  ),
] as const;

export type ElectionFlag = ReturnType<typeof leaderElectionFlags>[number]['name'];
export type ServingFlag = (ReturnType<typeof servingFlags> | typeof delegatedAuthFlags)[number]['name'];
