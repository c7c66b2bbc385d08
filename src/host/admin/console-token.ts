import { clusterErrorsPath } from '../../api/meta/host-errors.ts';
import type { ApiObject, NewObject } from '../../api/types/meta.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { ApiClient, ResourceRef } from '../../client/api-client.ts';
import { serviceAccounts } from '../../client/resources.ts';

/** The service account for which console tokens are issued. Its role and binding have the same name. */
export const consoleAccount = { name: 'drydock-console', namespace: 'kube-system' } as const;

const group = 'rbac.authorization.k8s.io';
const apiVersion = `${group}/v1`;

const roles: ResourceRef<ApiObject> = {
  group,
  version: 'v1',
  resource: 'clusterroles',
  kind: 'ClusterRole',
  namespaced: false,
};
const bindings: ResourceRef<ApiObject> = {
  ...roles,
  resource: 'clusterrolebindings',
  kind: 'ClusterRoleBinding',
};

/** Read-only access to the resources that the console displays. Secrets and ConfigMaps are excluded. */
const rules = [
  ['', 'nodes,pods,pods/log,events,namespaces,services,persistentvolumes,persistentvolumeclaims'],
  ['apps', 'deployments,replicasets,statefulsets,daemonsets'],
  ['discovery.k8s.io', 'endpointslices'],
  ['metrics.k8s.io', 'nodes,pods'],
  ['storage.k8s.io', 'storageclasses'],
].map(([apiGroup, resources]) => ({
  apiGroups: [apiGroup!],
  resources: resources!.split(','),
  verbs: ['get', 'list', 'watch'],
}));

/** Issues a read-only token for the console, first creating the service account and its RBAC objects if needed. */
export async function createConsoleToken(client: ApiClient, expirationSeconds: number): Promise<string> {
  const { name, namespace } = consoleAccount;
  const role = {
    apiVersion,
    kind: 'ClusterRole',
    metadata: { name },
    rules: [...rules, { nonResourceURLs: ['/debug/store/members', clusterErrorsPath], verbs: ['get'] }],
  };
  const binding = {
    apiVersion,
    kind: 'ClusterRoleBinding',
    metadata: { name },
    roleRef: { apiGroup: group, kind: 'ClusterRole', name },
    subjects: [{ kind: 'ServiceAccount', name, namespace }],
  };
  const account = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name, namespace } };
  await createIfAbsent(client, serviceAccounts, account);
  // The role of an earlier release lacks permissions that this console needs.
  await client.resource(roles).patch(name, role, { type: 'apply', fieldManager: name });
  await createIfAbsent(client, bindings, binding);
  const body = {
    apiVersion: 'authentication.k8s.io/v1',
    kind: 'TokenRequest',
    spec: { expirationSeconds },
  };
  const { status } = await client
    .resource(serviceAccounts)
    .subresource<{ readonly status: { readonly token: string } }>('POST', name, 'token', { namespace, body });
  return status.token;
}

async function createIfAbsent<T extends ApiObject>(
  client: ApiClient,
  ref: ResourceRef<T>,
  object: NewObject<ApiObject>,
): Promise<void> {
  try {
    // The server defaults the fields of T that the object omits.
    await client.resource(ref).create(object as NewObject<T>);
  } catch (error) {
    if (!isApiError(error, 'AlreadyExists')) throw error;
  }
}
