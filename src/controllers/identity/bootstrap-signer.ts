import {
  bootstrapTokenNamespace,
  bootstrapTokenType,
  readBootstrapToken,
} from '../../api/tokens/bootstrap-token.ts';
import { equalJson } from '../../api/formats/json.ts';
import { signatureOf, signaturePrefix } from '../../api/tokens/cluster-info-signature.ts';
import { configMaps, secrets } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom } from '../triggers.ts';

const [namespace, name] = ['kube-public', 'cluster-info'];

/**
 * Signs the public kube-public/cluster-info ConfigMap, which holds the cluster's address and CA, with each
 * bootstrap token. A joining host can then verify it with its token.
 */
export const bootstrapSigner: Controller = reconcilingController(
  'bootstrap-signer-controller',
  1,
  ({ client, informers, platform }, queue) => {
    const tokenListOptions = {
      namespace: bootstrapTokenNamespace,
      fieldSelector: `type=${bootstrapTokenType}`,
    };
    const clusterInfoListOptions = { namespace, fieldSelector: `metadata.name=${name}` };
    const tokens = enqueueFrom(informers.get(secrets, tokenListOptions), queue, () => [
      `${namespace}/${name}`,
    ]);
    const configMapLister = enqueueFrom(informers.get(configMaps, clusterInfoListOptions), queue);
    return async (key) => {
      const info = configMapLister.get(key);
      const kubeconfig = info?.data?.['kubeconfig'];
      if (info === undefined || kubeconfig === undefined) return;
      const nowMillis = platform.clock.wallMillis();
      const signing = tokens
        .list()
        .flatMap((secret) => readBootstrapToken(secret) ?? [])
        .filter(({ signs, expiryMillis = Infinity }) => signs && expiryMillis > nowMillis);
      // No event reports the expiry of a token that a finalizer holds.
      for (const { expiryMillis } of signing) if (expiryMillis) queue.addAfter(key, expiryMillis - nowMillis);
      const kept = Object.entries(info.data ?? {}).filter(([field]) => !field.startsWith(signaturePrefix));
      const signatures = signing.map((token) => [signaturePrefix + token.id, signatureOf(kubeconfig, token)]);
      const data = Object.fromEntries([...kept, ...signatures]) as Record<string, string>;
      if (!equalJson(data, info.data)) await client.resource(configMaps).update({ ...info, data });
    };
  },
  'bootstrap-signer',
);
