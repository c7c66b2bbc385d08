import { access, leaderElectionOf, monitoring, requests, servingOf } from './component-flag-table.ts';
import { duration, list, text, toggle } from './flag.ts';

const configuration = [
  text('kubeconfig', undefined, 'the API server, and who this manager is there; without it as a pod'),
  text('master', undefined, 'another API server than the kubeconfig names'),
  list(
    'controllers',
    '*',
    'which run: * for those that Kubernetes has too, NAME for one more, -NAME for one less',
  ),
  toggle('use-service-account-credentials', false, 'each controller acts as its own service account'),
  ...requests,
  text('cluster-name', undefined, 'a prefix of names in a cloud', { moot: 'no cloud is asked' }),
  text('flex-volume-plugin-dir', undefined, 'drivers of volumes', { moot: 'only CSI volumes are attached' }),
  list('feature-gates', undefined, 'NAME=true|false,… of Kubernetes’ features', {
    moot: 'each feature is as in kube-controller-manager 1.36 by default',
  }),
] as const;

const keys = [
  text('root-ca-file', undefined, 'who signed the API server’s certificate; default as in the kubeconfig'),
  text('service-account-private-key-file', undefined, 'signs the tokens in Secrets'),
  text('cluster-signing-cert-file', undefined, 'the authority that answers requests for certificates'),
  text('cluster-signing-key-file', undefined, 'its key: RSA or ECDSA'),
] as const;

const nodes = [
  toggle('allocate-node-cidrs', false, 'give each node a part of --cluster-cidr'),
  list('cluster-cidr', undefined, 'the addresses of all pods; one block of each family'),
  list('service-cluster-ip-range', undefined, 'addresses that no node gets', {
    moot: 'keep it outside of --cluster-cidr',
  }),
  duration('node-monitor-period', '5s', 'how often heartbeats are judged'),
  duration('node-monitor-grace-period', '50s', 'after which a silent node is Unknown'),
  duration('node-startup-grace-period', '1m', 'the same for one that has never reported'),
] as const;

/**
 * The flags of kube-controller-manager 1.36 that kubeadm passes, and a few others. flag.ts describes the
 * levels of support.
 */
export const flagGroups = [
  { title: 'Configuration:', flags: configuration },
  { title: 'Keys:', flags: keys },
  { title: 'Nodes:', flags: nodes },
  { title: 'Leader election:', flags: leaderElectionOf('kube-controller-manager') },
  { title: 'Serving:', flags: servingOf('kube-controller-manager', 10_257) },
  { title: 'Who may read:', flags: access },
  { title: 'Logs and metrics:', flags: monitoring },
] as const;

export type FlagName = (typeof flagGroups)[number]['flags'][number]['name'];
