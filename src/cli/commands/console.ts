import type { Command } from 'commander';

import type { ApiObject, NewObject } from '../../api/types/meta.ts';
import { ApiError, isApiError } from '../../api/meta/status.ts';
import type { ApiClient, ResourceRef } from '../../client/api-client.ts';
import { serviceAccounts } from '../../client/resources.ts';
import { NetworkError } from '../../platform/errors.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { connect } from '../../host/api-connection.ts';
import { UserError } from '../../base/user-error.ts';
import { consolePath } from '../../host/console-files.ts';
import { readKubeconfig, usualKubeconfig } from '../../host/files/kubeconfig-file.ts';
import { integerOption } from '../../host/options.ts';

const name = 'drydock-console';
const namespace = 'kube-system';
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

/** What the console shows, to be read and no more. Secrets and configuration are not among it. */
const rules = [
  [
    '',
    'nodes,pods,events,namespaces,services,replicationcontrollers,persistentvolumes,persistentvolumeclaims',
  ],
  ['apps', 'deployments,replicasets,statefulsets,daemonsets'],
  ['policy', 'poddisruptionbudgets'],
  ['storage.k8s.io', 'storageclasses,csinodes'],
].map(([apiGroup, resources]) => ({
  apiGroups: [apiGroup!],
  resources: resources!.split(','),
  verbs: ['get', 'list', 'watch'],
}));

/** `drydock console`: the address of the web console, and a token for it. */
export function addConsoleCommand(program: Command): void {
  program
    .command('console')
    .description(
      'print the address of the web console, and a token with which one sees everything and changes nothing',
    )
    .option('--data-dir <dir>', 'of `drydock up`', '.drydock')
    .option('--kubeconfig <file>', 'an administrator of the cluster, instead of the one in --data-dir')
    .option('--hours <n>', 'how long the token counts', '12')
    .addHelpText(
      'after',
      `
The token is that of the service account ${namespace}/${name}, which is made when it is not there. Any other token will do as well: one
sees what it may see.

Examples:
  drydock console
  kubectl delete serviceaccount ${name} -n ${namespace}     ends all of these tokens`,
    )
    .action(async (options: { dataDir: string; kubeconfig?: string; hours: string }) => {
      const kubeconfig = options.kubeconfig ?? usualKubeconfig(options.dataDir);
      const seconds = integerOption('--hours', options.hours, 1, 8760) * 3600;
      const logger = new ConsoleLogger({ level: 'warn' });
      const { client } = connect({ flag: 'kubeconfig', kubeconfig, userAgent: 'drydock-console', logger });
      try {
        const token = await readerToken(client, seconds);
        process.stdout.write(`${readKubeconfig('kubeconfig', kubeconfig).server}${consolePath}\n${token}\n`);
      } catch (error) {
        if (!(error instanceof ApiError) && !(error instanceof NetworkError)) throw error;
        throw new UserError(error.message, { cause: error });
      }
    });
}

async function readerToken(client: ApiClient, expirationSeconds: number): Promise<string> {
  const role = {
    apiVersion,
    kind: 'ClusterRole',
    metadata: { name },
    rules: [...rules, { nonResourceURLs: ['/debug/store/members'], verbs: ['get'] }],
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
  await createIfAbsent(client, roles, role);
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
    // What of T is not in it has a default.
    await client.resource(ref).create(object as NewObject<T>);
  } catch (error) {
    if (!isApiError(error, 'AlreadyExists')) throw error;
  }
}
