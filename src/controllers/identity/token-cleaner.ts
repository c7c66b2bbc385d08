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
    const ofTokens = { namespace, fieldSelector: `type=${bootstrapTokenType}` };
    const tokens = enqueueFrom(informers.get(secrets, ofTokens), queue);
    return async (key) => {
      const secret = tokens.get(key);
      const expiryMillis = readBootstrapToken(secret)?.expiryMillis;
      if (secret === undefined || expiryMillis === undefined) return;
      const leftMillis = expiryMillis - platform.clock.wallMillis();
      if (leftMillis > 0) return queue.addAfter(key, leftMillis);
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
