/** The ConfigMaps from which joining hosts, clients of kubelets and aggregated API servers take their CAs. */

import { isApiError } from '../../api/meta/status.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { configMaps } from '../../client/resources.ts';
import { previousPinsKey } from '../join/discovery.ts';
import { kubeletCaConfigMap } from '../server/bootstrap-objects.ts';
import { caBundleOf, keySetsOf } from './root-keys.ts';
import type { RotationContext } from './rotation-context.ts';

type Data = Readonly<Record<string, string>>;

/** Replaces the published CAs with those of this server. Rejects with ApiError or NetworkError. */
export async function publishCas({ client, keys }: RotationContext): Promise<void> {
  const update = async (namespace: string, name: string, changesTo: (data: Data) => Data): Promise<void> => {
    try {
      const existing = await client.resource(configMaps).get(name, namespace);
      const { data = {} } = existing;
      const changes = changesTo(data);
      if (Object.entries(changes).some(([key, value]) => data[key] !== value))
        await client.resource(configMaps).update({ ...existing, data: { ...data, ...changes } });
    } catch (error) {
      // A server creates it with the current CAs when it starts.
      if (!isApiError(error, 'NotFound')) throw error;
    }
  };
  const bundle = caBundleOf(keys.current);
  const { kubeletServing, frontProxy } = keys.adapters.readDerivedCas();
  await update('kube-public', 'cluster-info', ({ kubeconfig = '' }) => ({
    kubeconfig: kubeconfig.replace(/(?<=certificate-authority-data: )\S+/, encodeUtf8(bundle).toBase64()),
    [previousPinsKey]: keySetsOf(keys.current)
      .slice(1)
      .map(({ ca }) => keys.adapters.pinOf(ca))
      .join(' '),
  }));
  await update(kubeletCaConfigMap.namespace, kubeletCaConfigMap.name, () => ({ 'ca.crt': kubeletServing }));
  await update('kube-system', 'extension-apiserver-authentication', () => ({
    'client-ca-file': bundle,
    'requestheader-client-ca-file': frontProxy,
  }));
}
