import { isApiError } from '../../api/meta/status.ts';
import { namespaces, serviceAccounts } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom, recheckCreation } from '../triggers.ts';

const workers = 1;
const name = 'default';

/** Creates the `default` service account in every namespace. */
export const serviceAccount: Controller = reconcilingController(
  'serviceaccount-controller',
  workers,
  ({ informers, client }, queue) => {
    const namespaceLister = enqueueFrom(informers.get(namespaces), queue);
    const accounts = enqueueFrom(informers.get(serviceAccounts), queue, ({ metadata }) => [
      metadata.namespace ?? '',
    ]);
    return async (namespace) => {
      const namespaceObject = namespaceLister.get(namespace);
      if (namespaceObject === undefined || namespaceObject.metadata.deletionTimestamp !== undefined) return;
      if (accounts.get(`${namespace}/${name}`) !== undefined) return;
      recheckCreation(queue, namespace);
      try {
        const account = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name, namespace } };
        await client.resource(serviceAccounts).create(account);
      } catch (error) {
        if (!isApiError(error, 'AlreadyExists')) throw error;
      }
    };
  },
  'service-account-controller',
);
