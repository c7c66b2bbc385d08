import { addressTypesDefault } from '../../../apiserver/kubelets/kubelet-address.ts';
import { auditModes } from '../../../apiserver/audit/audit-mode.ts';
import { monitoringFlags, tlsPolicyFlags } from '../component-flag-table.ts';
import { count, duration, list, text, time, toggle } from '../flag.ts';
import type { FlagValues } from '../flag-set.ts';

/** Reason for flags that drydock intends to support but does not yet. */
const notImplemented = 'not implemented yet';
const notConfigurable = 'this setting is not configurable in drydock';
const noElections = 'coordinated leader election is not supported';
const noPeers = 'all servers of a cluster serve the same APIs, so requests are never proxied to a peer';
const noTracing = 'distributed tracing is not supported';
const noAuditBatching = 'audit log events are written immediately, without batching';
const oneVersion = 'only the API version that --version prints is served';

const generic = [
  text(
    'advertise-address',
    undefined,
    'IP address at which other cluster members reach this server (default: --bind-address or, if that is a wildcard, the first external IPv4 address)',
  ),
  list(
    'cors-allowed-origins',
    undefined,
    'origins allowed for CORS, as regular expressions; if unset, CORS is disabled',
  ),
  text('external-hostname', undefined, 'host name used in URLs generated for external clients'),
  list('feature-gates', undefined, 'feature gates, as NAME=true|false pairs', {
    ignored: 'every feature gate has its Kubernetes 1.36 default',
  }),
  text(
    'goaway-chance',
    undefined,
    'probability that a request makes the server close its HTTP/2 connection',
    {
      ignored: notImplemented,
      acceptedValue: '0',
    },
  ),
  duration('livez-grace-period', undefined, 'time allowed for startup before /livez fails', {
    ignored: '/livez succeeds as soon as the server is serving',
  }),
  count(
    'max-mutating-requests-inflight',
    '40',
    "added to --max-requests-inflight to give the server's total concurrency limit",
  ),
  count(
    'max-requests-inflight',
    '80',
    "added to --max-mutating-requests-inflight to give the server's total concurrency limit",
  ),
  time(
    'min-request-timeout',
    '1800',
    'minimum number of seconds that a watch stays open before the server times it out',
  ),
  duration('request-timeout', '1m', 'timeout for requests other than watches'),
  duration(
    'shutdown-delay-duration',
    '0s',
    'time to keep serving after a termination signal, while /readyz reports failure',
  ),
  toggle('shutdown-send-retry-after', false, 'reject new requests with 429 and Retry-After during shutdown', {
    ignored: notConfigurable,
  }),
  duration(
    'shutdown-watch-termination-grace-period',
    undefined,
    'time to wait for watches to drain during shutdown',
    {
      ignored: notConfigurable,
    },
  ),
  list(
    'strict-transport-security-directives',
    undefined,
    'directives of the Strict-Transport-Security (HSTS) header; if unset, the header is not sent',
  ),
  list('emulated-version', undefined, 'older Kubernetes version to emulate', { ignored: oneVersion }),
  list('min-compatibility-version', undefined, 'oldest Kubernetes version to remain compatible with', {
    ignored: oneVersion,
  }),
  toggle('emulation-forward-compatible', false, 'enable APIs that are newer than the emulated version', {
    ignored: oneVersion,
  }),
  toggle(
    'runtime-config-emulation-forward-compatible',
    false,
    'let --runtime-config enable APIs that are newer than the emulated version',
    {
      ignored: oneVersion,
    },
  ),
] as const;

const etcd = [
  list(
    'etcd-servers',
    undefined,
    'etcd endpoints, as http(s)://HOST:PORT; required unless --data-dir is set',
  ),
  text('etcd-cafile', undefined, 'CA file used to verify the etcd servers'),
  text('etcd-certfile', undefined, 'client certificate file presented to etcd'),
  text('etcd-keyfile', undefined, 'private key file for --etcd-certfile'),
  text('etcd-prefix', '/registry', 'prefix of all keys in etcd'),
  text(
    'data-dir',
    undefined,
    'data directory of an embedded store, in place of --etcd-servers (drydock only)',
  ),
  list('etcd-servers-overrides', undefined, 'per-resource etcd endpoints', {
    unsupported: 'all resources are kept in one store',
  }),
  text('storage-backend', 'etcd3', 'storage backend', { choices: ['etcd3'] }),
  text(
    'storage-media-type',
    'application/json',
    'encoding of objects written to the store; both encodings can be read',
    {
      choices: ['application/json', 'application/vnd.kubernetes.protobuf'],
    },
  ),
  duration(
    'etcd-compaction-interval',
    '5m',
    'interval between compactions of the store; 0 disables compaction by this server',
  ),
  duration('etcd-count-metric-poll-period', undefined, 'interval between polls of the object counts', {
    ignored: notConfigurable,
  }),
  duration('etcd-db-metric-poll-interval', undefined, 'interval between polls of the database size', {
    ignored: notConfigurable,
  }),
  duration('etcd-healthcheck-timeout', undefined, 'timeout of the etcd check in /healthz', {
    ignored: notConfigurable,
  }),
  duration('etcd-readycheck-timeout', undefined, 'timeout of the etcd check in /readyz', {
    ignored: notConfigurable,
  }),
  duration('event-ttl', '1h', 'how long events are retained'),
  count('lease-reuse-duration-seconds', undefined, 'number of seconds for which an etcd lease is reused', {
    ignored: notConfigurable,
  }),
  count('delete-collection-workers', undefined, 'number of workers for a DeleteCollection request', {
    ignored: notConfigurable,
  }),
  toggle('enable-garbage-collector', true, 'enable the garbage collector', {
    ignored: 'garbage collection is always enabled',
    acceptedValue: 'true',
  }),
  text(
    'encryption-provider-config',
    undefined,
    'EncryptionConfiguration file with the keys that encrypt objects in etcd; providers: aescbc, aesgcm, secretbox, identity',
  ),
  toggle(
    'encryption-provider-config-automatic-reload',
    false,
    'reload the encryption configuration when it changes',
  ),
  duration(
    'storage-initialization-timeout',
    undefined,
    'time to wait for storage initialization at startup',
    {
      ignored: 'the server waits for its store indefinitely and reports this at /readyz',
    },
  ),
  toggle('watch-cache', true, 'serve lists and watches from the watch cache', {
    ignored: 'the watch cache is always enabled',
    acceptedValue: 'true',
  }),
  list('watch-cache-sizes', undefined, 'watch cache size per resource', { ignored: notConfigurable }),
  count('default-watch-cache-size', undefined, 'default watch cache size', { ignored: notConfigurable }),
] as const;

const serving = [
  text('bind-address', '0.0.0.0', 'IP address to listen on'),
  count('secure-port', '6443', 'port on which to serve HTTPS'),
  text(
    'tls-cert-file',
    undefined,
    'serving certificate file, followed by any intermediate certificates; if unset, a self-signed certificate in --cert-dir is used',
  ),
  text('tls-private-key-file', undefined, 'private key file for --tls-cert-file'),
  text(
    'cert-dir',
    '/var/run/kubernetes',
    'directory of apiserver.crt and apiserver.key, which are generated if missing',
  ),
  ...tlsPolicyFlags,
  text('tls-sni-cert-key', undefined, 'additional serving certificates, selected by SNI', {
    unsupported: 'only one certificate is served; put all names in --tls-cert-file',
  }),
  toggle('disable-http2-serving', false, 'disable HTTP/2 and serve only HTTP/1.1'),
  count(
    'http2-max-streams-per-connection',
    undefined,
    'maximum number of concurrent streams per HTTP/2 connection (default: 250)',
  ),
  toggle('permit-address-sharing', false, 'SO_REUSEADDR', { ignored: 'SO_REUSEADDR is always set' }),
  toggle('permit-port-sharing', false, 'SO_REUSEPORT', {
    unsupported: notImplemented,
    acceptedValue: 'false',
  }),
  text('debug-socket-path', undefined, 'Unix socket on which to serve profiles', {
    ignored: 'Go profiles are not available',
  }),
] as const;

const authentication = [
  toggle(
    'anonymous-auth',
    true,
    'allow requests without credentials as system:anonymous; forced off if the authorizers include AlwaysAllow',
  ),
  list(
    'api-audiences',
    undefined,
    'audiences of the API server; a token must be bound to at least one of them (default: the issuers)',
  ),
  text(
    'authentication-config',
    undefined,
    'AuthenticationConfiguration file, which configures JWT issuers and anonymous access; excludes the --oidc-* flags',
  ),
  duration(
    'authentication-token-webhook-cache-ttl',
    '2m',
    'how long responses of the token webhook are cached',
  ),
  text(
    'authentication-token-webhook-config-file',
    undefined,
    'kubeconfig file of a webhook that authenticates bearer tokens',
  ),
  text(
    'authentication-token-webhook-version',
    'v1beta1',
    'API version of the TokenReview sent to the webhook',
    {
      choices: ['v1beta1', 'v1'],
    },
  ),
  text(
    'client-ca-file',
    undefined,
    'CA file used to authenticate client certificates; if unset, a CA and admin.kubeconfig are generated in --cert-dir',
  ),
  toggle('enable-bootstrap-token-auth', false, 'authenticate the bootstrap tokens that joining nodes use'),
  text(
    'oidc-ca-file',
    undefined,
    "CA file used to verify the OpenID issuer; if unset, the system's root CAs are used",
  ),
  text(
    'oidc-client-id',
    undefined,
    'OpenID client ID, which ID tokens must have as their audience; required with --oidc-issuer-url',
  ),
  text('oidc-groups-claim', undefined, "claim that contains the user's groups"),
  text('oidc-groups-prefix', undefined, 'prefix added to OpenID group names'),
  text('oidc-issuer-url', undefined, 'https URL of the OpenID issuer whose ID tokens are accepted'),
  list('oidc-required-claim', undefined, 'KEY=VALUE claim that every ID token must contain; repeatable'),
  list('oidc-signing-algs', 'RS256', 'allowed asymmetric signing algorithms for ID tokens'),
  text('oidc-username-claim', 'sub', 'claim to use as the user name'),
  text(
    'oidc-username-prefix',
    undefined,
    'prefix added to OpenID user names, or - for none (default: the issuer URL and #, or none for the email claim)',
  ),
  list(
    'requestheader-allowed-names',
    undefined,
    'common names of the front proxies that may set user headers; if unset, any certificate signed by --requestheader-client-ca-file may',
  ),
  text(
    'requestheader-client-ca-file',
    undefined,
    'CA file used to verify front proxies before their user headers are trusted',
  ),
  list(
    'requestheader-extra-headers-prefix',
    undefined,
    'prefixes of request headers that carry extra user attributes, such as X-Remote-Extra-',
  ),
  list(
    'requestheader-group-headers',
    undefined,
    "request headers that carry the user's groups, such as X-Remote-Group",
  ),
  list(
    'requestheader-uid-headers',
    undefined,
    "request headers that carry the user's UID, such as X-Remote-Uid",
  ),
  list(
    'requestheader-username-headers',
    undefined,
    'request headers that carry the user name, such as X-Remote-User',
  ),
  toggle(
    'service-account-extend-token-expiration',
    true,
    'extend tokens mounted into pods to one year, for clients that never reload them',
  ),
  list(
    'service-account-issuer',
    undefined,
    'issuers of service account tokens; the first issues new tokens and all are accepted (default: https://kubernetes.default.svc.cluster.local)',
  ),
  text(
    'service-account-jwks-uri',
    undefined,
    "JWKS URI published in the OpenID discovery document (default: this server's own)",
  ),
  list('service-account-key-file', undefined, 'PEM files with the keys that verify service account tokens'),
  toggle('service-account-lookup', true, 'reject tokens of deleted service accounts', {
    ignored: 'a token is always invalidated when the object it is bound to is deleted',
    acceptedValue: 'true',
  }),
  duration('service-account-max-token-expiration', undefined, 'maximum lifetime of a service account token'),
  text(
    'service-account-signing-key-file',
    undefined,
    'private key file that signs service account tokens (default: sa.key in --cert-dir, generated if missing)',
  ),
  text('service-account-signing-endpoint', undefined, 'socket of an external token signer', {
    unsupported: notImplemented,
  }),
  text('token-auth-file', undefined, 'CSV file of static bearer tokens and their users'),
] as const;

const authorization = [
  list(
    'authorization-mode',
    undefined,
    'ordered list of authorizers: Node, RBAC, Webhook, AlwaysAllow, AlwaysDeny; if unset, all authenticated requests are allowed',
  ),
  text('authorization-config', undefined, 'AuthorizationConfiguration file', { unsupported: notImplemented }),
  text('authorization-policy-file', undefined, 'ABAC policy file', { unsupported: notImplemented }),
  duration(
    'authorization-webhook-cache-authorized-ttl',
    '5m',
    'how long "allowed" responses of the authorization webhook are cached',
  ),
  duration(
    'authorization-webhook-cache-unauthorized-ttl',
    '30s',
    'how long "denied" responses of the authorization webhook are cached',
  ),
  text(
    'authorization-webhook-config-file',
    undefined,
    'kubeconfig file of the authorization webhook, for --authorization-mode Webhook',
  ),
  text(
    'authorization-webhook-version',
    'v1beta1',
    'API version of the SubjectAccessReview sent to the webhook',
    { choices: ['v1beta1', 'v1'] },
  ),
] as const;

const admission = [
  list('enable-admission-plugins', undefined, 'admission plugins to enable in addition to the defaults'),
  list(
    'disable-admission-plugins',
    undefined,
    'admission plugins to disable, even if they are enabled by default',
  ),
  list(
    'admission-control',
    undefined,
    'complete list of admission plugins to enable (deprecated: use --enable-admission-plugins and --disable-admission-plugins)',
  ),
  text(
    'admission-control-config-file',
    undefined,
    'AdmissionConfiguration file for the plugins PodSecurity and ResourceQuota',
  ),
  time(
    'default-not-ready-toleration-seconds',
    '300',
    'tolerationSeconds of the not-ready:NoExecute toleration added to pods that have none',
  ),
  time(
    'default-unreachable-toleration-seconds',
    '300',
    'tolerationSeconds of the unreachable:NoExecute toleration added to pods that have none',
  ),
] as const;

const audit = [
  text('audit-policy-file', undefined, 'audit policy file, which selects the events to record'),
  text('audit-log-path', undefined, 'file to write audit events to; - means standard output'),
  text('audit-log-format', 'json', 'format of the audit log', {
    choices: ['json', 'legacy'],
    ignored: notImplemented,
    acceptedValue: 'json',
  }),
  text(
    'audit-log-mode',
    'blocking',
    'whether requests wait for the audit log; blocking-strict also fails those that cannot be logged',
    { choices: auditModes },
  ),
  text('audit-log-version', 'audit.k8s.io/v1', 'API version of events written to the audit log', {
    choices: ['audit.k8s.io/v1'],
  }),
  time('audit-log-maxage', '366', 'number of days to retain rotated audit logs; 0 means no limit'),
  count('audit-log-maxbackup', '100', 'maximum number of rotated audit logs to retain; 0 means no limit'),
  count(
    'audit-log-maxsize',
    '100',
    'size in megabytes at which the audit log is rotated; 0 disables rotation',
  ),
  toggle('audit-log-compress', false, 'compress rotated audit logs with gzip'),
  text('audit-webhook-config-file', undefined, 'kubeconfig file of a webhook that receives audit events'),
  text(
    'audit-webhook-mode',
    'batch',
    'how events are sent to the webhook: batch buffers them, and the blocking modes make each request wait',
    { choices: auditModes },
  ),
  text('audit-webhook-version', 'audit.k8s.io/v1', 'API version of events sent to the audit webhook', {
    choices: ['audit.k8s.io/v1'],
  }),
  duration(
    'audit-webhook-initial-backoff',
    '10s',
    'time to wait before the first retry of a failed webhook request',
  ),
  count('audit-log-batch-buffer-size', undefined, 'number of events buffered before batching', {
    ignored: noAuditBatching,
  }),
  count('audit-log-batch-max-size', undefined, 'maximum number of events in a batch', {
    ignored: noAuditBatching,
  }),
  duration('audit-log-batch-max-wait', undefined, 'time to wait before writing an incomplete batch', {
    ignored: noAuditBatching,
  }),
  count('audit-log-batch-throttle-burst', undefined, 'maximum burst of batches', {
    ignored: noAuditBatching,
  }),
  toggle('audit-log-batch-throttle-enable', false, 'enable throttling of batches', {
    ignored: noAuditBatching,
  }),
  text('audit-log-batch-throttle-qps', undefined, 'maximum average number of batches per second', {
    ignored: noAuditBatching,
  }),
  toggle('audit-log-truncate-enabled', false, 'truncate oversized events in the audit log'),
  count('audit-log-truncate-max-batch-size', '10485760', 'maximum size of a batch in bytes', {
    ignored: noAuditBatching,
  }),
  count(
    'audit-log-truncate-max-event-size',
    '102400',
    'maximum size of an audit log event in bytes, with --audit-log-truncate-enabled',
  ),
  count(
    'audit-webhook-batch-buffer-size',
    '10000',
    'number of events buffered for the webhook; further events are dropped',
  ),
  count('audit-webhook-batch-max-size', '400', 'maximum number of events in a webhook batch'),
  duration(
    'audit-webhook-batch-max-wait',
    '30s',
    'time to wait before sending an incomplete batch to the webhook',
  ),
  count(
    'audit-webhook-batch-throttle-burst',
    '15',
    'maximum burst of webhook batches when throttling is enabled',
  ),
  toggle('audit-webhook-batch-throttle-enable', true, 'throttle the batches sent to the webhook'),
  text(
    'audit-webhook-batch-throttle-qps',
    '10',
    'maximum average number of webhook batches per second when throttling is enabled',
  ),
  toggle(
    'audit-webhook-truncate-enabled',
    false,
    'truncate oversized events and split oversized batches for the webhook',
  ),
  count(
    'audit-webhook-truncate-max-batch-size',
    '10485760',
    'maximum size of a webhook batch in bytes, with --audit-webhook-truncate-enabled',
  ),
  count(
    'audit-webhook-truncate-max-event-size',
    '102400',
    'maximum size of a webhook event in bytes, with --audit-webhook-truncate-enabled',
  ),
] as const;

const features = [
  list(
    'runtime-config',
    undefined,
    'enable or disable API group versions, as GROUP/VERSION=true|false pairs',
  ),
  toggle('allow-privileged', false, 'allow privileged containers'),
  toggle('enable-priority-and-fairness', true, 'enable API Priority and Fairness', {
    ignored: 'API Priority and Fairness is always enabled',
    acceptedValue: 'true',
  }),
  toggle(
    'enable-aggregator-routing',
    false,
    'route requests for aggregated APIs to endpoint IPs instead of the cluster IP',
    {
      ignored: 'requests are always routed to endpoint IPs',
      acceptedValue: 'true',
    },
  ),
  toggle('aggregator-reject-forwarding-redirect', true, 'reject redirects from aggregated API servers', {
    ignored: 'redirects are always rejected',
    acceptedValue: 'true',
  }),
  text('egress-selector-config-file', undefined, 'egress selector configuration file', {
    unsupported: notImplemented,
  }),
  text(
    'endpoint-reconciler-type',
    'lease',
    'reconciler that maintains the endpoints of the `kubernetes` Service',
    {
      choices: ['lease', 'master-count', 'none'],
    },
  ),
  count(
    'apiserver-count',
    '1',
    'number of API servers in the cluster, for --endpoint-reconciler-type master-count',
  ),
  count('identity-lease-duration-seconds', undefined, "duration of this server's identity lease in seconds", {
    ignored: notConfigurable,
  }),
  count(
    'identity-lease-renew-interval-seconds',
    undefined,
    'interval in seconds between renewals of the identity lease',
    { ignored: notConfigurable },
  ),
  duration(
    'coordinated-leadership-lease-duration',
    undefined,
    'lease duration for coordinated leader election',
    {
      ignored: noElections,
    },
  ),
  duration(
    'coordinated-leadership-renew-deadline',
    undefined,
    'renew deadline for coordinated leader election',
    {
      ignored: noElections,
    },
  ),
  duration('coordinated-leadership-retry-period', undefined, 'retry period for coordinated leader election', {
    ignored: noElections,
  }),
  text('peer-advertise-ip', undefined, 'IP address at which peer API servers reach this server', {
    ignored: noPeers,
  }),
  text('peer-advertise-port', undefined, 'port at which peer API servers reach this server', {
    ignored: noPeers,
  }),
  text('peer-ca-file', undefined, 'CA file used to verify peer API servers', { ignored: noPeers }),
  text('proxy-client-cert-file', undefined, 'client certificate file presented to aggregated API servers'),
  text('proxy-client-key-file', undefined, 'private key file for --proxy-client-cert-file'),
  count(
    'max-connection-bytes-per-sec',
    undefined,
    'bandwidth limit in bytes per second for a long-running connection',
    { ignored: notImplemented },
  ),
] as const;

const nodes = [
  text(
    'kubelet-certificate-authority',
    undefined,
    'CA file used to verify kubelet serving certificates; if unset, they are not verified',
  ),
  text('kubelet-client-certificate', undefined, 'client certificate file presented to kubelets'),
  text('kubelet-client-key', undefined, 'private key file for --kubelet-client-certificate'),
  count('kubelet-port', undefined, 'kubelet port', {
    ignored: 'each node reports its kubelet port in its status',
  }),
  list(
    'kubelet-preferred-address-types',
    addressTypesDefault.join(','),
    'node address types to use for kubelet connections, in order of preference',
  ),
  duration('kubelet-timeout', undefined, 'time to wait for a kubelet to start responding'),
] as const;

const services = [
  list(
    'service-cluster-ip-range',
    '10.0.0.0/24',
    'CIDR from which Service cluster IPs are allocated; give one per IP family for dual stack',
  ),
  text('service-node-port-range', '30000-32767', 'inclusive port range reserved for NodePort Services'),
  count(
    'kubernetes-service-node-port',
    '0',
    'node port of the `kubernetes` Service; 0 makes it a ClusterIP Service',
  ),
] as const;

const tracing = [
  text('tracing-config-file', undefined, 'tracing configuration file', { ignored: noTracing }),
] as const;

/**
 * The flags of kube-apiserver 1.36, plus drydock's own `data-dir`. flag.ts describes the levels of support.
 */
export const flagGroups = [
  { title: 'Serving:', flags: serving },
  { title: 'Store:', flags: etcd },
  { title: 'Generic:', flags: generic },
  { title: 'Authentication:', flags: authentication },
  { title: 'Authorization:', flags: authorization },
  { title: 'Admission:', flags: admission },
  { title: 'Audit:', flags: audit },
  { title: 'APIs and peers:', flags: features },
  { title: 'Kubelets:', flags: nodes },
  { title: 'Services:', flags: services },
  { title: 'Logs and metrics:', flags: [...monitoringFlags, ...tracing] },
] as const;

export type FlagName = (typeof flagGroups)[number]['flags'][number]['name'];

export type ApiServerFlags = FlagValues<FlagName>;
