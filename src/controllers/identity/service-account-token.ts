import { equalJson } from '../../api/formats/json.ts';
import { secretTokenClaim, secretTokenIssuer, secretTokenType } from '../../api/tokens/secret-token.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { Secret, ServiceAccount } from '../../api/types/core.ts';
import { decodeBase64 } from '../../base/base64.ts';
import { encodeUtf8, decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { keyOf } from '../../client/informer.ts';
import { secrets, serviceAccounts } from '../../client/resources.ts';
import { managerAccount, type Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom, recheckCreation } from '../triggers.ts';

const nameAnnotation = 'kubernetes.io/service-account.name';
const uidAnnotation = 'kubernetes.io/service-account.uid';

/** Populates service account token Secrets, and deletes those whose account does not exist. */
export const serviceAccountToken: Controller = reconcilingController(
  'serviceaccount-token-controller',
  1,
  ({ client, informers, tokenKeys, isReplacedToken, rootCa }, queue) => {
    if (tokenKeys === undefined) return async () => {};
    const tokenSecrets = enqueueFrom(
      informers.get(secrets, { fieldSelector: `type=${secretTokenType}` }),
      queue,
    );
    const accounts = enqueueFrom(
      informers.get(serviceAccounts),
      queue,
      ({ metadata: { namespace = '', name } }) =>
        tokenSecrets
          .inNamespace(namespace)
          .filter(({ metadata }) => metadata.annotations?.[nameAnnotation] === name)
          .map(keyOf),
    );
    return async (key) => {
      const secret = tokenSecrets.get(key);
      if (secret === undefined) return;
      const { name, namespace = '', uid } = secret.metadata;
      const account = await getServiceAccount(secret, client);
      if (account === undefined) {
        await client.resource(secrets).delete(name, { namespace, uid });
        return;
      }
      if (accounts.get(keyOf(account))?.metadata.uid !== account.metadata.uid) recheckCreation(queue, key);
      const token = secret.data?.['token'] ?? '';
      const needsToken =
        token === '' ||
        (isReplacedToken !== undefined &&
          (await isReplacedToken(decodeUtf8(decodeBase64(token) ?? emptyBytes))));
      const data = {
        ...secret.data,
        ...(rootCa !== undefined && { 'ca.crt': encodeSecretValue(rootCa) }),
        namespace: encodeSecretValue(namespace),
        token: needsToken ? encodeSecretValue(await tokenKeys.sign(claimsOf(account, name))) : token,
      };
      if (equalJson(data, secret.data)) return;
      const annotations = { ...secret.metadata.annotations, [uidAnnotation]: account.metadata.uid };
      await client
        .resource(secrets)
        .update({ ...secret, metadata: { ...secret.metadata, annotations }, data });
    };
  },
  managerAccount,
);

/** Gets the Secret's account from the server and checks its uid (M3 in controller-manager.ts). */
async function getServiceAccount(
  { metadata }: Secret,
  client: ApiClient,
): Promise<ServiceAccount | undefined> {
  const { [nameAnnotation]: name = '', [uidAnnotation]: uid = '' } = metadata.annotations ?? {};
  try {
    const account = await client.resource(serviceAccounts).get(name, metadata.namespace);
    return uid === '' || uid === account.metadata.uid ? account : undefined;
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
    return undefined;
  }
}

function claimsOf(
  { metadata: { namespace = '', name, uid } }: ServiceAccount,
  secret: string,
): Record<string, string> {
  return {
    iss: secretTokenIssuer,
    [secretTokenClaim('namespace')]: namespace,
    [secretTokenClaim('secret.name')]: secret,
    [secretTokenClaim('service-account.name')]: name,
    [secretTokenClaim('service-account.uid')]: uid,
    sub: `system:serviceaccount:${namespace}:${name}`,
  };
}

function encodeSecretValue(text: string): string {
  return encodeUtf8(text).toBase64();
}
