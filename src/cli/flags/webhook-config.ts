import type { Webhook } from '../../apiserver/webhook.ts';
import { readKubeconfig } from '../../host/files/kubeconfig-file.ts';
import { usageError } from '../../host/options.ts';

/**
 * Reads a webhook kubeconfig: the cluster entry is the webhook, and the user entry is this server.
 *
 * @throws UserError
 */
export function readWebhook(flag: string, path: string): Webhook {
  const { server: url, ca, token, client } = readKubeconfig(flag, path);
  if (!url.startsWith('https://'))
    throw usageError(`invalid --${flag}: the server in ${path} must be an https URL`);
  return { url, ca, token, ...(client.cert !== '' && { client }) };
}
