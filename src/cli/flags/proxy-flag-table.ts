import { monitoringFlags } from './component-flag-table.ts';
import { count, duration, list, text, toggle } from './flag.ts';

const nftablesOnly = 'Services are implemented with nftables';
const conntrackUnchanged = "the kernel's conntrack limits are left unchanged";
const noRateLimit = 'the client does not limit the request rate';

const configuration = [
  text('config', undefined, 'KubeProxyConfiguration file; flags override its values'),
  text(
    'kubeconfig',
    undefined,
    "kubeconfig file with the API server's address and credentials; if unset, $KUBECONFIG or the in-cluster configuration is used",
  ),
  text('context', undefined, 'kubeconfig context to use instead of its current-context (drydock only)'),
  text('master', undefined, 'address of the API server; overrides the kubeconfig'),
  text('hostname-override', undefined, 'name of this node (default: the host name)'),
  text('write-config-to', undefined, 'write the configuration to this file and exit', {
    unsupported: 'not supported; omitted fields have the same defaults as in kube-proxy',
  }),
  toggle('init-only', false, 'initialize the host and exit', {
    unsupported: 'not supported, because the host needs no initialization',
  }),
  count('kube-api-burst', undefined, 'maximum burst of API requests', { ignored: noRateLimit }),
  text('kube-api-qps', undefined, 'maximum API requests per second', { ignored: noRateLimit }),
  text('kube-api-content-type', undefined, 'content type of API requests', {
    ignored: 'this setting is not configurable in drydock',
  }),
  duration('config-sync-period', undefined, 'interval between full resyncs from the API server', {
    ignored: 'changes are received through watches',
  }),
  list('feature-gates', undefined, 'feature gates, as NAME=true|false pairs', {
    ignored: 'every feature gate has its kube-proxy 1.36 default',
  }),
] as const;

const routing = [
  text(
    'proxy-mode',
    undefined,
    'nftables (requires root) or userspace (relays TCP) (default: nftables if available, otherwise userspace)',
  ),
  list(
    'cluster-cidr',
    undefined,
    "CIDRs of the cluster's pods; Service traffic from other sources is masqueraded",
  ),
  text(
    'bind-address',
    '0.0.0.0',
    'IP address for health check node ports and, in userspace mode, for all node ports',
  ),
  toggle('cleanup', false, "remove the proxy's nftables rules and exit"),
  toggle('masquerade-all', false, 'masquerade all traffic to Services', {
    unsupported: 'not supported; only traffic that requires it is masqueraded',
    acceptedValue: 'false',
  }),
  list('nodeport-addresses', undefined, 'CIDRs of the node addresses that accept node port traffic', {
    unsupported: 'not supported; node ports are open on all addresses except loopback',
  }),
  text('detect-local-mode', undefined, 'how local pod traffic is detected', {
    choices: ['ClusterCIDR'],
  }),
  count('iptables-masquerade-bit', undefined, 'bit of the packet mark used for masquerading', {
    ignored: nftablesOnly,
  }),
  duration('iptables-min-sync-period', undefined, 'minimum interval between rule updates', {
    ignored: nftablesOnly,
  }),
  duration('iptables-sync-period', undefined, 'interval between full rule resyncs', {
    ignored: nftablesOnly,
  }),
  text('ipvs-scheduler', undefined, 'IPVS scheduling algorithm', { ignored: nftablesOnly }),
  count('conntrack-max-per-core', undefined, 'maximum number of tracked connections per CPU core', {
    ignored: conntrackUnchanged,
  }),
  count('conntrack-min', undefined, 'minimum size of the conntrack table', { ignored: conntrackUnchanged }),
  count('oom-score-adj', undefined, 'oom_score_adj of the process', {
    ignored: 'the value is inherited from the parent process',
  }),
] as const;

const serving = [
  text(
    'healthz-bind-address',
    '0.0.0.0:10256',
    'HOST:PORT on which to serve /healthz and /livez; empty disables them',
  ),
  text(
    'metrics-bind-address',
    '127.0.0.1:10249',
    'HOST:PORT on which to serve /metrics and /proxyMode; empty disables them',
  ),
  toggle('bind-address-hard-fail', false, 'exit if an address cannot be bound', {
    ignored: 'a failure to bind is always fatal',
  }),
] as const;

export const flagGroups = [
  { title: 'Configuration:', flags: configuration },
  { title: 'Routing:', flags: routing },
  { title: 'Serving:', flags: serving },
  { title: 'Logs and metrics:', flags: monitoringFlags },
] as const;

export type FlagName = (typeof flagGroups)[number]['flags'][number]['name'];
