import type { Webhook } from '../../apiserver/webhook.ts';
import { readKubeconfig } from '../../host/files/kubeconfig-file.ts';
import {
  addressOfUrl,
  connectionOptions,
  credentialHeaders,
} from '../../host/kubeconfig/cluster-transport.ts';
import { CredentialCache } from '../../host/kubeconfig/credential-cache.ts';
import { usageError } from '../../host/options.ts';

/**
 * Reads a webhook kubeconfig: the cluster entry is the webhook, and the user entry is this server.
 *
 * @throws UserError
 */
export function readWebhook(flag: string, path: string): Webhook {
  const context = readKubeconfig(flag, path, { allowsSoleEntry: true, isStrict: true });
  if (context.server.protocol !== 'https:')
    throw usageError(`invalid --${flag}: the server in ${path} must be an https URL`);
  const cache = new CredentialCache(context);
  return {
    url: context.server.href,
    async connection() {
      const credentials = await cache.current();
      return {
        ...connectionOptions(context, addressOfUrl(context.server), cache.ca, credentials),
        ...credentialHeaders(context, credentials),
      };
    },
  };
}
