import { textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { postReview } from '../webhook.ts';
import type { Webhook } from '../webhook.ts';
import { TimedCache } from '../timed-cache.ts';
import type { Attributes, Authorizer, Verdict } from './authorizer.ts';

/** Corresponds to the `--authorization-webhook-*` flags. */
export interface AuthorizationWebhook extends Webhook {
  /** The API version of the SubjectAccessReview. */
  readonly version: 'v1' | 'v1beta1';
  readonly authorizedTtlMillis: number;
  readonly unauthorizedTtlMillis: number;
}

/** Authorizes requests by sending a SubjectAccessReview to a webhook. It has no opinion if the call fails. */
export class WebhookAuthorizer implements Authorizer {
  readonly #platform: Platform;
  readonly #webhook: AuthorizationWebhook;
  readonly #cache: TimedCache<Verdict>;

  constructor(platform: Platform, webhook: AuthorizationWebhook) {
    this.#platform = platform;
    this.#webhook = webhook;
    this.#cache = new TimedCache(platform.clock);
  }

  async authorize(attributes: Attributes): Promise<Verdict> {
    const { version, authorizedTtlMillis, unauthorizedTtlMillis } = this.#webhook;
    const spec = specOf(attributes, version);
    const key = JSON.stringify(spec);
    const known = this.#cache.get(key);
    if (known !== undefined) return known;
    let status: JsonMap;
    try {
      const review = { kind: 'SubjectAccessReview', apiVersion: `authorization.k8s.io/${version}`, spec };
      status = await postReview(this.#platform, this.#webhook, review);
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      this.#platform.logger.warn('failed to call authorization webhook', { error: error.message });
      return { decision: 'no-opinion', reason: '' };
    }
    const { allowed, denied, reason } = status;
    const decision = denied === true ? 'deny' : allowed === true ? 'allow' : 'no-opinion';
    const verdict = { decision, reason: textOf(reason) } as const;
    this.#cache.set(key, verdict, decision === 'allow' ? authorizedTtlMillis : unauthorizedTtlMillis);
    return verdict;
  }
}

function specOf(attributes: Attributes, form: AuthorizationWebhook['version']): JsonMap {
  const { user, verb } = attributes;
  const { name, uid, groups, extra } = user;
  const subject = {
    user: name,
    // The field is named `group` in v1beta1.
    [form === 'v1' ? 'groups' : 'group']: groups,
    ...(uid !== '' && { uid }),
    extra,
  };
  if (attributes.type === 'path')
    return { nonResourceAttributes: { path: attributes.path, verb }, ...subject };
  const { group, version, resource, subresource, namespace, name: object, fieldSelector = [] } = attributes;
  const requirements = fieldSelector.map(({ field, negated, value }) => ({
    key: field,
    operator: negated ? 'NotIn' : 'In',
    values: [value],
  }));
  const place = { namespace, verb, group, version, resource, subresource, name: object };
  const resourceAttributes = {
    ...Object.fromEntries(Object.entries(place).filter(([, value]) => value !== '')),
    ...(requirements.length > 0 && { fieldSelector: { requirements } }),
  };
  return { resourceAttributes, ...subject };
}
