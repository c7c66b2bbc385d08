import { addressTypesDefault } from '../../../apiserver/kubelets/kubelet-address.ts';
import { auditModes } from '../../../apiserver/audit/audit-webhook.ts';
import { monitoring } from '../component-flag-table.ts';
import { count, duration, list, text, toggle } from '../flag.ts';
import type { FlagValues } from '../flag-set.ts';

/** Reason for flags that drydock intends to support but does not yet. */
const notYet = 'not built yet';
const byItself = 'drydock chooses this by itself';
const noElections = 'who leads is decided without the API server';
const noPeers = 'all servers of a cluster serve the same APIs';
const noTracing = 'there is no distributed tracing';
const batchesBySelf = 'audit events are written as they come';
const oneVersion = 'one version of the API is served, the one that --version tells';

const generic = [
  text('advertise-address', undefined, 'the address that other members of the cluster reach this server at'),
  list('cors-allowed-origins', undefined, 'origins whose pages may ask, as regular expressions'),
  text('external-hostname', undefined, 'the host in URLs that are told to others'),
  list('feature-gates', undefined, 'NAME=true|false,… of Kubernetes’ features', {
    moot: 'each feature is as a 1.36 server has it by default',
  }),
  text('goaway-chance', undefined, 'the share of requests after which an HTTP/2 connection is closed', {
    moot: notYet,
    unless: '0',
  }),
  duration('livez-grace-period', undefined, 'time to start before /livez fails', {
    moot: 'a server is alive as soon as it answers',
  }),
  count('max-mutating-requests-inflight', '40', 'with max-requests-inflight: most requests at once'),
  count('max-requests-inflight', '80', 'the other part of that sum'),
  count('min-request-timeout', '1800', 'seconds that a watch lasts at least'),
  duration('request-timeout', '1m', 'time that any other request may take'),
  duration('shutdown-delay-duration', '0s', 'time to go on serving after the signal to stop'),
  toggle('shutdown-send-retry-after', false, 'refuse new requests politely while stopping', {
    moot: byItself,
  }),
  duration('shutdown-watch-termination-grace-period', undefined, 'time for watches to end', {
    moot: byItself,
  }),
  list('strict-transport-security-directives', undefined, 'the HSTS header'),
  list('emulated-version', undefined, 'behave as an older version', { moot: oneVersion }),
  list('min-compatibility-version', undefined, 'the oldest version to work with', { moot: oneVersion }),
  toggle('emulation-forward-compatible', false, 'newer APIs in an older version', { moot: oneVersion }),
  toggle('runtime-config-emulation-forward-compatible', false, 'the same for --runtime-config', {
    moot: oneVersion,
  }),
] as const;

const etcd = [
  list('etcd-servers', undefined, 'the store: http://HOST:PORT,…; without it one of its own in --data-dir'),
  text('etcd-cafile', undefined, 'who signs the store’s certificates'),
  text('etcd-certfile', undefined, 'the certificate to show to the store'),
  text('etcd-keyfile', undefined, 'its key'),
  text('etcd-prefix', '/registry', 'what all keys in the store begin with'),
  text('data-dir', undefined, 'drydock’s own: the folder of the store when there are no --etcd-servers'),
  list('etcd-servers-overrides', undefined, 'other stores for some resources', {
    refused: 'all resources are in one store',
  }),
  text('storage-backend', 'etcd3', 'kind of store', { choices: ['etcd3'] }),
  text('storage-media-type', 'application/json', 'form of the objects in the store; both are read', {
    choices: ['application/json', 'application/vnd.kubernetes.protobuf'],
  }),
  duration('etcd-compaction-interval', '5m', 'time between compactions; 0: somebody else does it'),
  duration('etcd-count-metric-poll-period', undefined, 'time between counts of objects', { moot: byItself }),
  duration('etcd-db-metric-poll-interval', undefined, 'time between looks at its size', { moot: byItself }),
  duration('etcd-healthcheck-timeout', undefined, 'time for the store to answer /healthz', {
    moot: byItself,
  }),
  duration('etcd-readycheck-timeout', undefined, 'time for the store to answer /readyz', { moot: byItself }),
  duration('event-ttl', '1h', 'how long events are kept'),
  count('lease-reuse-duration-seconds', undefined, 'how long one lease takes more events', {
    moot: byItself,
  }),
  count('delete-collection-workers', undefined, 'deletions of a collection at once', { moot: byItself }),
  toggle('enable-garbage-collector', true, 'let the garbage collector finish deletions', {
    moot: 'it always does',
    unless: 'true',
  }),
  text('encryption-provider-config', undefined, 'how secrets are encrypted in the store', {
    refused: 'objects are not encrypted in the store: encrypt its disk',
  }),
  toggle('encryption-provider-config-automatic-reload', false, 'read that file again', {
    moot: 'there is no such file',
  }),
  duration('storage-initialization-timeout', undefined, 'time for the store to be there at the start', {
    moot: 'the server waits for its store, and says so at /readyz',
  }),
  toggle('watch-cache', true, 'serve lists and watches from memory', {
    moot: 'always so here',
    unless: 'true',
  }),
  list('watch-cache-sizes', undefined, 'events kept per resource', { moot: byItself }),
  count('default-watch-cache-size', undefined, 'events kept by default', { moot: byItself }),
] as const;

const serving = [
  text('bind-address', '0.0.0.0', 'the address to listen on'),
  count('secure-port', '6443', 'the port to listen on, with TLS'),
  text('tls-cert-file', undefined, 'the certificate to serve with, followed by those that it needs'),
  text('tls-private-key-file', undefined, 'its key'),
  text('cert-dir', '/var/run/kubernetes', 'where apiserver.crt and apiserver.key are, and are made if not'),
  list('tls-cipher-suites', undefined, 'Go’s names of the suites of TLS 1.2'),
  text('tls-min-version', 'VersionTLS12', 'oldest version of TLS', {
    choices: ['VersionTLS10', 'VersionTLS11', 'VersionTLS12', 'VersionTLS13'],
  }),
  list('tls-curve-preferences', undefined, 'curves of the key exchange', { moot: byItself }),
  text('tls-sni-cert-key', undefined, 'more certificates, by the host that is asked for', { moot: notYet }),
  toggle('disable-http2-serving', false, 'speak HTTP/1.1 only'),
  count('http2-max-streams-per-connection', undefined, 'most requests at once on one connection'),
  toggle('permit-address-sharing', false, 'SO_REUSEADDR', { moot: 'always so here' }),
  toggle('permit-port-sharing', false, 'SO_REUSEPORT', { refused: notYet, unless: 'false' }),
  text('debug-socket-path', undefined, 'a socket for profiles', { moot: 'there are no profiles of Go here' }),
] as const;

const authentication = [
  toggle(
    'anonymous-auth',
    true,
    'serve who shows nothing as system:anonymous; never where AlwaysAllow judges',
  ),
  list('api-audiences', undefined, 'who tokens are for'),
  text('authentication-config', undefined, 'OpenID issuers, and who may come without a name, as a file'),
  duration('authentication-token-webhook-cache-ttl', '2m', 'how long its answers count'),
  text('authentication-token-webhook-config-file', undefined, 'who else knows whose tokens are'),
  text('authentication-token-webhook-version', 'v1beta1', 'version of the question', {
    choices: ['v1beta1', 'v1'],
  }),
  text(
    'client-ca-file',
    undefined,
    'who signs the certificates of users; without it an authority of the server’s own, and admin.kubeconfig, in --cert-dir',
  ),
  toggle('enable-bootstrap-token-auth', false, 'take the tokens of nodes that join'),
  text(
    'oidc-ca-file',
    undefined,
    'who signs the issuer’s certificate; without it those whom the system trusts',
  ),
  text('oidc-client-id', undefined, 'who its tokens are for'),
  text('oidc-groups-claim', undefined, 'the claim that names groups'),
  text('oidc-groups-prefix', undefined, 'what their names begin with'),
  text('oidc-issuer-url', undefined, 'an OpenID issuer whose tokens count'),
  list('oidc-required-claim', undefined, 'KEY=VALUE: a claim that must be there'),
  list('oidc-signing-algs', 'RS256', 'algorithms of its tokens'),
  text('oidc-username-claim', 'sub', 'the claim that names the user'),
  text(
    'oidc-username-prefix',
    undefined,
    'what that name begins with; -: nothing; without it the issuer’s URL and #, but for the claim email',
  ),
  list(
    'requestheader-allowed-names',
    undefined,
    'names of proxies that may name users; none: all with such a certificate',
  ),
  text(
    'requestheader-client-ca-file',
    undefined,
    'who signs the certificates of proxies that name users in headers',
  ),
  list('requestheader-extra-headers-prefix', undefined, 'headers for more about a user'),
  list('requestheader-group-headers', undefined, 'headers that name groups'),
  list('requestheader-uid-headers', undefined, 'headers that tell a user’s id'),
  list('requestheader-username-headers', undefined, 'headers that name a user'),
  toggle('service-account-extend-token-expiration', true, 'let the tokens of pods live longer'),
  list('service-account-issuer', undefined, 'who issues service accounts’ tokens'),
  text('service-account-jwks-uri', undefined, 'where the keys for them are'),
  list('service-account-key-file', undefined, 'keys that their signatures are checked with'),
  toggle('service-account-lookup', true, 'refuse tokens of accounts that are gone', {
    moot: 'tokens always end with what they are bound to',
    unless: 'true',
  }),
  duration('service-account-max-token-expiration', undefined, 'longest life of a token'),
  text('service-account-signing-key-file', undefined, 'the key that signs tokens'),
  text('service-account-signing-endpoint', undefined, 'a socket that signs tokens', { refused: notYet }),
  text('token-auth-file', undefined, 'a table of tokens and users'),
] as const;

const authorization = [
  list(
    'authorization-mode',
    undefined,
    'who judges, in this order: Node, RBAC, Webhook, AlwaysAllow, AlwaysDeny; without it all who show who they are may do everything',
  ),
  text('authorization-config', undefined, 'the same as a file', { refused: notYet }),
  text('authorization-policy-file', undefined, 'the rules of ABAC', { refused: notYet }),
  duration('authorization-webhook-cache-authorized-ttl', '5m', 'how long a yes counts'),
  duration('authorization-webhook-cache-unauthorized-ttl', '30s', 'how long a no counts'),
  text('authorization-webhook-config-file', undefined, 'who else judges, in the mode Webhook'),
  text('authorization-webhook-version', 'v1beta1', 'version of the question', { choices: ['v1beta1', 'v1'] }),
] as const;

const admission = [
  list('enable-admission-plugins', undefined, 'more plugins than there are by default'),
  list('disable-admission-plugins', undefined, 'fewer'),
  list('admission-control', undefined, 'all of them; the old way'),
  text('admission-control-config-file', undefined, 'what plugins are told: a file for PodSecurity'),
  count('default-not-ready-toleration-seconds', '300', 'how long pods stay on a node that is not ready'),
  count('default-unreachable-toleration-seconds', '300', 'how long on one that is not heard of'),
] as const;

const audit = [
  text('audit-policy-file', undefined, 'what is recorded'),
  text('audit-log-path', undefined, 'where to; -: standard output'),
  text('audit-log-format', 'json', 'form of the lines', {
    choices: ['json', 'legacy'],
    moot: notYet,
    unless: 'json',
  }),
  text('audit-log-mode', undefined, 'whether requests wait for it', { moot: batchesBySelf }),
  text('audit-log-version', 'audit.k8s.io/v1', 'version of the events', { choices: ['audit.k8s.io/v1'] }),
  count('audit-log-maxage', '0', 'days that old files are kept; 0: for ever'),
  count('audit-log-maxbackup', '0', 'most old files; 0: all'),
  count('audit-log-maxsize', '0', 'megabytes of a file, after which the next begins; 0: 100'),
  toggle('audit-log-compress', false, 'compress old files'),
  text('audit-webhook-config-file', undefined, 'who else is told: a kubeconfig'),
  text('audit-webhook-mode', 'batch', 'whether requests wait for that', { choices: auditModes }),
  text('audit-webhook-version', 'audit.k8s.io/v1', 'version of the events', { choices: ['audit.k8s.io/v1'] }),
  duration('audit-webhook-initial-backoff', '10s', 'time before it is tried again'),
  count('audit-log-batch-buffer-size', undefined, 'events that wait', { moot: batchesBySelf }),
  count('audit-log-batch-max-size', undefined, 'events at once', { moot: batchesBySelf }),
  duration('audit-log-batch-max-wait', undefined, 'how long they wait', { moot: batchesBySelf }),
  count('audit-log-batch-throttle-burst', undefined, 'batches at once', { moot: batchesBySelf }),
  toggle('audit-log-batch-throttle-enable', false, 'limit them', { moot: batchesBySelf }),
  text('audit-log-batch-throttle-qps', undefined, 'batches per second', { moot: batchesBySelf }),
  toggle('audit-log-truncate-enabled', false, 'shorten long events'),
  count('audit-log-truncate-max-batch-size', '10485760', 'bytes of a batch', { moot: batchesBySelf }),
  count('audit-log-truncate-max-event-size', '102400', 'bytes of an event'),
  count('audit-webhook-batch-buffer-size', '10000', 'events that wait; more are lost'),
  count('audit-webhook-batch-max-size', '400', 'events at once'),
  duration('audit-webhook-batch-max-wait', '30s', 'how long they wait'),
  count('audit-webhook-batch-throttle-burst', '15', 'batches at once'),
  toggle('audit-webhook-batch-throttle-enable', true, 'limit them'),
  text('audit-webhook-batch-throttle-qps', '10', 'batches per second'),
  toggle('audit-webhook-truncate-enabled', false, 'shorten long events'),
  count('audit-webhook-truncate-max-batch-size', '10485760', 'bytes of a batch'),
  count('audit-webhook-truncate-max-event-size', '102400', 'bytes of an event'),
] as const;

const features = [
  list('runtime-config', undefined, 'GROUP/VERSION=true|false,…: which APIs are served'),
  toggle('allow-privileged', false, 'let pods be privileged'),
  toggle('enable-priority-and-fairness', true, 'let requests queue by priority', {
    moot: 'they always do',
    unless: 'true',
  }),
  toggle('enable-aggregator-routing', false, 'reach other API servers by their endpoints', {
    moot: 'they always are',
    unless: 'true',
  }),
  toggle('aggregator-reject-forwarding-redirect', true, 'refuse their redirects', {
    moot: 'they always are refused',
    unless: 'true',
  }),
  text('egress-selector-config-file', undefined, 'proxies on the way to nodes', { refused: notYet }),
  text('endpoint-reconciler-type', 'lease', 'who keeps the endpoints of the service `kubernetes`', {
    choices: ['lease', 'master-count', 'none'],
  }),
  count('apiserver-count', '1', 'servers, for master-count'),
  count('identity-lease-duration-seconds', undefined, 'life of this server’s lease', { moot: byItself }),
  count('identity-lease-renew-interval-seconds', undefined, 'time between renewals', { moot: byItself }),
  duration('coordinated-leadership-lease-duration', undefined, 'of coordinated elections', {
    moot: noElections,
  }),
  duration('coordinated-leadership-renew-deadline', undefined, 'of coordinated elections', {
    moot: noElections,
  }),
  duration('coordinated-leadership-retry-period', undefined, 'of coordinated elections', {
    moot: noElections,
  }),
  text('peer-advertise-ip', undefined, 'where other API servers reach this one', { moot: noPeers }),
  text('peer-advertise-port', undefined, 'and at which port', { moot: noPeers }),
  text('peer-ca-file', undefined, 'who signs their certificates', { moot: noPeers }),
  text('proxy-client-cert-file', undefined, 'the certificate to show to other API servers'),
  text('proxy-client-key-file', undefined, 'its key'),
  count('max-connection-bytes-per-sec', undefined, 'bytes per second of a long connection', { moot: notYet }),
] as const;

const nodes = [
  text(
    'kubelet-certificate-authority',
    undefined,
    'who signs the certificates of kubelets; without it none is checked',
  ),
  text('kubelet-client-certificate', undefined, 'the certificate to show to kubelets'),
  text('kubelet-client-key', undefined, 'its key'),
  count('kubelet-port', undefined, 'their port', { moot: 'nodes say it themselves' }),
  list('kubelet-preferred-address-types', addressTypesDefault.join(','), 'which address of a node to use'),
  duration('kubelet-timeout', undefined, 'time for a kubelet to begin its answer'),
] as const;

const services = [
  list('service-cluster-ip-range', '10.0.0.0/24', 'the addresses of services'),
  text('service-node-port-range', '30000-32767', 'the ports of services on nodes'),
  count('kubernetes-service-node-port', '0', 'the port of the service `kubernetes` on nodes; 0: none'),
] as const;

const tracing = [
  text('tracing-config-file', undefined, 'where to send traces', { moot: noTracing }),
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
  { title: 'Logs and metrics:', flags: [...monitoring, ...tracing] },
] as const;

export type FlagName = (typeof flagGroups)[number]['flags'][number]['name'];

export type ApiServerFlags = FlagValues<FlagName>;
