/**
 * The subjects of the default ClusterRoleBindings, as `KIND:[NAMESPACE/]NAME`. Each binding has the name of
 * its role.
 */
export const clusterRoleSubjects: Readonly<Record<string, readonly string[]>> = {
  'cluster-admin': ['Group:system:masters'],
  // A scheduling policy with a `deschedule` hook evicts pods.
  'drydock:descheduler': ['User:system:kube-scheduler'],
  // Kubernetes leaves NetworkPolicy to network plugins. In drydock, each node's proxy enforces it.
  'drydock:network-policy': ['User:system:kube-proxy'],
  'system:basic-user': ['Group:system:authenticated'],
  'system:discovery': ['Group:system:authenticated'],
  'system:kube-controller-manager': ['User:system:kube-controller-manager'],
  'system:kube-dns': ['ServiceAccount:kube-system/kube-dns'],
  'system:kube-scheduler': ['User:system:kube-scheduler'],
  'system:monitoring': ['Group:system:monitoring'],
  // Nodes use the Node authorizer. This binding exists for clusters that add the `system:nodes` group to it.
  'system:node': [],
  'system:node-proxier': ['User:system:kube-proxy'],
  'system:public-info-viewer': ['Group:system:authenticated', 'Group:system:unauthenticated'],
  'system:service-account-issuer-discovery': ['Group:system:serviceaccounts'],
  'system:volume-scheduler': ['User:system:kube-scheduler'],
};

export interface NamespaceBinding {
  readonly namespace: string;
  readonly name: string;
  readonly role: string;
  readonly subjects: readonly string[];
}

const controllerOf = (namespace: string, name: string): NamespaceBinding => ({
  namespace,
  name: `system:controller:${name}`,
  role: `system:controller:${name}`,
  subjects: [`ServiceAccount:kube-system/${name}`],
});

const leaderLocking = (name: string, ...others: readonly string[]): NamespaceBinding => ({
  namespace: 'kube-system',
  name: `system::leader-locking-${name}`,
  role: `system::leader-locking-${name}`,
  subjects: [`User:system:${name}`, `ServiceAccount:kube-system/${name}`, ...others],
});

/** The default RoleBindings in the system namespaces. */
export const namespaceBindings: readonly NamespaceBinding[] = [
  {
    namespace: 'kube-system',
    name: 'system::extension-apiserver-authentication-reader',
    role: 'extension-apiserver-authentication-reader',
    subjects: ['User:system:kube-controller-manager', 'User:system:kube-scheduler'],
  },
  leaderLocking('kube-controller-manager', 'ServiceAccount:kube-system/leader-election-controller'),
  leaderLocking('kube-scheduler'),
  controllerOf('kube-system', 'bootstrap-signer'),
  controllerOf('kube-system', 'cloud-provider'),
  controllerOf('kube-system', 'token-cleaner'),
  controllerOf('kube-public', 'bootstrap-signer'),
];
