import { isApiError } from '../../api/meta/status.ts';
import { configMaps, namespaces } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom, recheckCreation } from '../triggers.ts';

const name = 'kube-root-ca.crt';
const description =
  'Contains a CA bundle that can be used to verify the kube-apiserver when using internal endpoints such as the internal service IP or ' +
  'kubernetes.default.svc. No other usage is guaranteed across distributions of Kubernetes clusters.';

/** Publishes the API server's CA in every namespace, so that pods can verify the API server. */
export const rootCaPublisher: Controller = reconcilingController(
  'root-ca-certificate-publisher-controller',
  1,
  ({ client, informers, rootCa }, queue) => {
    // Without a CA there is nothing to do: either another component publishes the ConfigMap, or it is not
    // needed.
    if (rootCa === undefined) return async () => {};
    const namespaceLister = enqueueFrom(informers.get(namespaces), queue);
    const published = informers.get(configMaps, { fieldSelector: `metadata.name=${name}` });
    const configMapLister = enqueueFrom(published, queue, ({ metadata }) => [metadata.namespace ?? '']);
    const data = { 'ca.crt': rootCa };
    return async (namespace) => {
      const namespaceObject = namespaceLister.get(namespace);
      if (namespaceObject === undefined || namespaceObject.metadata.deletionTimestamp !== undefined) return;
      const existing = configMapLister.get(`${namespace}/${name}`);
      if (existing?.data?.['ca.crt'] === rootCa) return;
      const annotations = { 'kubernetes.io/description': description };
      const metadata = { name, namespace, annotations };
      if (existing === undefined) recheckCreation(queue, namespace);
      try {
        if (existing !== undefined) await client.resource(configMaps).update({ ...existing, data });
        else
          await client.resource(configMaps).create({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data });
      } catch (error) {
        if (!isApiError(error, 'AlreadyExists') && !isApiError(error, 'NotFound')) throw error;
      }
    };
  },
  'root-ca-cert-publisher',
);
