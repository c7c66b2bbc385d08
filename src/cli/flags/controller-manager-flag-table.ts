import {
  delegatedAuthFlags,
  leaderElectionFlags,
  monitoringFlags,
  apiClientFlags,
  servingFlags,
} from './component-flag-table.ts';
import { duration, list, text, toggle } from './flag.ts';

const configuration = [
  text(
    'kubeconfig',
    undefined,
    "kubeconfig file with the API server's address and credentials; if unset, $KUBECONFIG or the in-cluster configuration is used",
  ),
  text('context', undefined, 'kubeconfig context to use instead of its current-context (drydock only)'),
  text('master', undefined, 'address of the API server; overrides the kubeconfig'),
  list(
    'controllers',
    '*',
    'controllers to run: * enables those that Kubernetes also has, NAME enables one and -NAME disables one',
  ),
  toggle('use-service-account-credentials', false, 'use a separate service account for each controller'),
  ...apiClientFlags,
  text('cluster-name', undefined, 'instance prefix of the cluster in a cloud', {
    ignored: 'cloud providers are not supported',
  }),
  text('flex-volume-plugin-dir', undefined, 'directory of FlexVolume plugins', {
    ignored: 'only CSI volumes are attached',
  }),
  list('feature-gates', undefined, 'feature gates, as NAME=true|false pairs', {
    ignored: 'every feature gate has its kube-controller-manager 1.36 default',
  }),
] as const;

const keys = [
  text(
    'root-ca-file',
    undefined,
    "CA bundle that is published to pods for verifying the API server (default: the kubeconfig's CA)",
  ),
  text(
    'service-account-private-key-file',
    undefined,
    'private key file that signs the tokens in service account Secrets',
  ),
  text('cluster-signing-cert-file', undefined, 'CA certificate file used to sign CertificateSigningRequests'),
  text(
    'cluster-signing-key-file',
    undefined,
    'RSA or ECDSA private key file for --cluster-signing-cert-file',
  ),
] as const;

const nodes = [
  toggle('allocate-node-cidrs', false, 'allocate a pod CIDR to each node from --cluster-cidr'),
  list('cluster-cidr', undefined, 'CIDR of all pods in the cluster; give one per IP family for dual stack'),
  list('service-cluster-ip-range', undefined, 'CIDR of Services, excluded from node allocation', {
    ignored: 'choose a Service range that does not overlap --cluster-cidr',
  }),
  duration('node-monitor-period', '5s', 'interval between checks of node heartbeats'),
  duration(
    'node-monitor-grace-period',
    '50s',
    "time without a heartbeat after which a node's status becomes Unknown",
  ),
  duration(
    'node-startup-grace-period',
    '1m',
    'time that a new node has to report its first status before it becomes Unknown',
  ),
] as const;

/**
 * The flags of kube-controller-manager 1.36 that kubeadm passes, and a few others. flag.ts describes the
 * levels of support.
 */
export const flagGroups = [
  { title: 'Configuration:', flags: configuration },
  { title: 'Keys:', flags: keys },
  { title: 'Nodes:', flags: nodes },
  { title: 'Leader election:', flags: leaderElectionFlags('kube-controller-manager') },
  { title: 'Serving:', flags: servingFlags('kube-controller-manager', 10_257) },
  { title: 'Authentication and authorization:', flags: delegatedAuthFlags },
  { title: 'Logs and metrics:', flags: monitoringFlags },
] as const;

export type FlagName = (typeof flagGroups)[number]['flags'][number]['name'];
