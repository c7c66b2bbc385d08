import { monitoring } from './component-flag-table.ts';
import { count, duration, list, text, toggle } from './flag.ts';

const nftablesOnly = 'Services are nftables’ here';
const kernelChooses = 'the kernel’s own limits stay';
const noLimit = 'requests are limited by number, not by rate: at most 64 are on their way';

const configuration = [
  text('config', undefined, 'a KubeProxyConfiguration; flags that are given win over it'),
  text('kubeconfig', undefined, 'the API server, and who this proxy is there; without it as a pod'),
  text('master', undefined, 'another API server than the kubeconfig names'),
  text('hostname-override', undefined, 'the name of this node, if not that of the host'),
  text('write-config-to', undefined, 'write the configuration, and end', {
    refused: 'what a file leaves out is as in kube-proxy: there is nothing to write',
  }),
  toggle('init-only', false, 'prepare the host, and end', { refused: 'nothing has to be prepared' }),
  count('kube-api-burst', undefined, 'requests at once', { moot: noLimit }),
  text('kube-api-qps', undefined, 'requests per second', { moot: noLimit }),
  text('kube-api-content-type', undefined, 'form of requests', { moot: 'drydock chooses this by itself' }),
  duration('config-sync-period', undefined, 'how often all is listed anew', { moot: 'it is watched' }),
  list('feature-gates', undefined, 'NAME=true|false,… of Kubernetes’ features', {
    moot: 'each feature is as in kube-proxy 1.36 by default',
  }),
] as const;

const routing = [
  text(
    'proxy-mode',
    undefined,
    'nftables, in the kernel (root), or userspace, which relays TCP; by default what can be had',
  ),
  list('cluster-cidr', undefined, 'blocks of pods’ addresses: what comes from elsewhere gets the node’s'),
  text('bind-address', '0.0.0.0', 'where load balancers ask for health, and userspace has ports of the node'),
  toggle('cleanup', false, 'take away what a proxy has left in nftables, and end'),
  toggle('masquerade-all', false, 'give the node’s address to all that goes to a Service', {
    refused: 'only what needs it gets another address',
    unless: 'false',
  }),
  list('nodeport-addresses', undefined, 'blocks of the node’s addresses that have node ports', {
    refused: 'all have them but the loopback',
  }),
  text('detect-local-mode', undefined, 'how pods of this node are told from others', {
    choices: ['ClusterCIDR'],
  }),
  count('iptables-masquerade-bit', undefined, 'bit of a packet’s mark', { moot: nftablesOnly }),
  duration('iptables-min-sync-period', undefined, 'time between changes', { moot: nftablesOnly }),
  duration('iptables-sync-period', undefined, 'how often all is written anew', { moot: nftablesOnly }),
  text('ipvs-scheduler', undefined, 'how ipvs chooses', { moot: nftablesOnly }),
  count('conntrack-max-per-core', undefined, 'connections that the kernel follows', { moot: kernelChooses }),
  count('conntrack-min', undefined, 'the fewest of them', { moot: kernelChooses }),
  count('oom-score-adj', undefined, 'who is killed first without memory', { moot: 'whoever starts it says' }),
] as const;

const serving = [
  text('healthz-bind-address', '0.0.0.0:10256', 'where /healthz and /livez are served; empty: nowhere'),
  text('metrics-bind-address', '127.0.0.1:10249', 'where /metrics and /proxyMode are; empty: nowhere'),
  toggle('bind-address-hard-fail', false, 'end if one of these addresses cannot be had', {
    moot: 'always so here',
  }),
] as const;

export const flagGroups = [
  { title: 'Configuration:', flags: configuration },
  { title: 'Routing:', flags: routing },
  { title: 'Serving:', flags: serving },
  { title: 'Logs and metrics:', flags: monitoring },
] as const;

export type FlagName = (typeof flagGroups)[number]['flags'][number]['name'];
