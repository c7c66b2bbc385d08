import {
  bootstrapTokenNamespace as namespace,
  bootstrapTokenType,
  readBootstrapToken,
} from '../../api/tokens/bootstrap-token.ts';
import { isApiError } from '../../api/meta/status.ts';
import { secrets } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom } from '../triggers.ts';

/** Deletes expired bootstrap tokens. */
export const tokenCleaner: Controller = reconcilingController(
  'token-cleaner-controller',
  1,
  ({ client, informers, platform }, queue) => {
    const tokenListOptions = { namespace, fieldSelector: `type=${bootstrapTokenType}` };
    const tokens = enqueueFrom(informers.get(secrets, tokenListOptions), queue);
    return async (key) => {
      const secret = tokens.get(key);
      const expiryMillis = readBootstrapToken(secret)?.expiryMillis;
      if (secret === undefined || expiryMillis === undefined) return;
      const remainingMillis = expiryMillis - platform.clock.wallMillis();
      if (remainingMillis > 0) return queue.addAfter(key, remainingMillis);
      const { name, uid, resourceVersion } = secret.metadata;
      try {
        // The precondition fails if the token has just been extended.
        await client.resource(secrets).delete(name, { namespace, uid, resourceVersion });
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
      }
    };
  },
  'token-cleaner',
);
