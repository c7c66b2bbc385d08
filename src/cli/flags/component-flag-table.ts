import { count, duration, list, text, toggle } from './flag.ts';

const byItself = 'drydock chooses this by itself';
const logsText = 'log lines are text on standard error';

/** Logging and metrics flags that all Kubernetes components share. */
export const monitoring = [
  count('v', '0', 'more log lines from 4 on'),
  text('vmodule', undefined, 'the same by file', { moot: byItself }),
  text('logging-format', 'text', 'form of log lines', { choices: ['text', 'json'] }),
  duration('log-flush-frequency', undefined, 'time between flushes', { moot: 'lines are written at once' }),
  text('log-json-info-buffer-size', undefined, 'a buffer for them', { moot: logsText }),
  toggle('log-json-split-stream', false, 'errors elsewhere', { moot: logsText }),
  text('log-text-info-buffer-size', undefined, 'a buffer for them', { moot: logsText }),
  toggle('log-text-split-stream', false, 'errors elsewhere', { moot: logsText }),
  toggle('profiling', true, 'serve Go’s profiles', {
    moot: 'start Node with --cpu-prof or --inspect',
    unless: 'false',
  }),
  toggle('contention-profiling', false, 'and those of locks', { moot: 'there are none' }),
  list('allow-metric-labels', undefined, 'values of labels that are shown', { moot: byItself }),
  text('allow-metric-labels-manifest', undefined, 'the same as a file', { moot: byItself }),
  list('disabled-metrics', undefined, 'metrics that are not shown', { moot: byItself }),
  text('show-hidden-metrics-for-version', undefined, 'metrics of an older version', { moot: byItself }),
] as const;

const noLimit = 'requests are limited by number, not by rate';

/** API client flags. The scheduler and the controller manager share this group and the following ones. */
export const requests = [
  count('kube-api-burst', undefined, 'requests at once', { moot: noLimit }),
  text('kube-api-qps', undefined, 'requests per second', { moot: noLimit }),
  text('kube-api-content-type', undefined, 'form of requests', { moot: byItself }),
] as const;

export const leaderElectionOf = (component: string) =>
  [
    toggle('leader-elect', true, 'work only while holding a lease, so that others can stand by'),
    duration(
      'leader-elect-lease-duration',
      '15s',
      'after which others take over from a leader that is silent',
    ),
    duration('leader-elect-renew-deadline', '10s', 'after which a leader that cannot renew gives up'),
    duration('leader-elect-retry-period', '2s', 'time between attempts'),
    text('leader-elect-resource-lock', 'leases', 'kind of the lock', { choices: ['leases'] }),
    text('leader-elect-resource-name', component, 'name of the lease'),
    text('leader-elect-resource-namespace', 'kube-system', 'its namespace'),
  ] as const;

export const servingOf = (component: string, port: number) =>
  [
    text('bind-address', '0.0.0.0', 'where /healthz, /livez, /readyz and /metrics are served'),
    count('secure-port', String(port), 'at which port, with TLS; 0: nowhere'),
    text('cert-dir', undefined, `where ${component}.crt and .key are, and are made if not`),
    text('tls-cert-file', undefined, 'the certificate to serve with'),
    text('tls-private-key-file', undefined, 'its key'),
    list('tls-cipher-suites', undefined, 'Go’s names of the suites of TLS 1.2', { moot: byItself }),
    text('tls-min-version', undefined, 'oldest version of TLS', { moot: byItself }),
    list('tls-curve-preferences', undefined, 'curves of the key exchange', { moot: byItself }),
    text('tls-sni-cert-key', undefined, 'more certificates, by the host that is asked for', {
      refused: 'there is one certificate: put all hosts into it',
    }),
    toggle('disable-http2-serving', false, 'speak HTTP/1.1 only', { moot: 'always so here' }),
    count('http2-max-streams-per-connection', undefined, 'most requests at once', { moot: byItself }),
    toggle('permit-address-sharing', false, 'SO_REUSEADDR', { moot: 'always so here' }),
    toggle('permit-port-sharing', false, 'SO_REUSEPORT', {
      refused: 'two processes on one port would answer for each other',
      unless: 'false',
    }),
  ] as const;

export const access = [
  text('client-ca-file', undefined, 'who signs the certificates of those who may read /metrics'),
  text('authentication-kubeconfig', undefined, 'the API server that knows whose tokens are', {
    moot: 'the one of --kubeconfig is asked',
  }),
  toggle('authentication-skip-lookup', false, 'look for no --client-ca-file in the cluster', {
    moot: 'always so here',
  }),
  duration('authentication-token-webhook-cache-ttl', undefined, 'how long its answers count', {
    moot: 'it is asked each time',
  }),
  toggle('authentication-tolerate-lookup-failure', true, 'go on without it', { moot: 'always so here' }),
  list('authorization-always-allow-paths', '/healthz,/readyz,/livez', 'what anybody may read'),
  text('authorization-kubeconfig', undefined, 'the API server that knows who may read the rest', {
    moot: 'the one of --kubeconfig is asked',
  }),
  duration('authorization-webhook-cache-authorized-ttl', undefined, 'how long a yes counts', {
    moot: 'it is asked each time',
  }),
  duration('authorization-webhook-cache-unauthorized-ttl', undefined, 'how long a no counts', {
    moot: 'it is asked each time',
  }),
  ...(
    [
      'requestheader-allowed-names',
      'requestheader-client-ca-file',
      'requestheader-extra-headers-prefix',
      'requestheader-group-headers',
      'requestheader-uid-headers',
      'requestheader-username-headers',
    ] as const
  ).map((name) => list(name, undefined, 'proxies that name users', { moot: 'no proxy is believed' })),
] as const;

export type ElectionFlag = ReturnType<typeof leaderElectionOf>[number]['name'];
export type ServingFlag = (ReturnType<typeof servingOf> | typeof access)[number]['name'];
