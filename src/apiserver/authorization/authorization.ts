import { forbidden, forbiddenPath, serviceUnavailable } from '../../api/meta/errors.ts';
import { fieldRequirementsOf } from '../../api/meta/selector.ts';
import type { ApiError } from '../../api/meta/status.ts';
import type { User } from '../authentication/user.ts';
import type { RegistryLookup } from '../registry/registry-lookup.ts';
import type { RequestInfo } from '../requests/request-info.ts';
import { aggregate } from './authorizer.ts';
import type { Attributes, Authorizer, RulesOfUser, Verdict } from './authorizer.ts';
import { createAuthorizers } from './modes.ts';
import type { AuthorizationMode } from './modes.ts';
import { RuleResolver } from './rbac/rule-resolver.ts';
import type { AuthorizationWebhook } from './webhook-authorizer.ts';

export interface AuthorizationOptions {
  /** The authorizers, in the order in which they are consulted. Defaults to `Node`, `RBAC`. */
  readonly authorizationMode?: readonly AuthorizationMode[];
  /** The webhook that the `Webhook` mode calls. */
  readonly authorizationWebhook?: AuthorizationWebhook;
}

/**
 * The authorizer chain. The first authorizer with an opinion decides, and a request is denied if none has
 * one.
 *
 * Authorizers see only request attributes. Checks of the object itself belong in admission/.
 */
export class Authorization implements Authorizer {
  /** The RBAC rules. Escalation checks use them even if the RBAC authorizer is disabled. */
  readonly rules = new RuleResolver();
  #authorizers: readonly Authorizer[] = [];

  /** Creates the authorizers. Until this is called, every request is denied. */
  start(modes: readonly AuthorizationMode[], registries: RegistryLookup, webhook?: Authorizer): void {
    this.rules.start(registries);
    this.#authorizers = createAuthorizers(modes, this.rules, registries, webhook);
  }

  /** Rejects with ApiError ServiceUnavailable instead of denying from an empty cache, because clients take a denial as final. */
  async authorize(attributes: Attributes): Promise<Verdict> {
    const reasons: string[] = [];
    const wasLoaded = this.#authorizers.every(({ isLoaded = true }) => isLoaded);
    for (const authorizer of this.#authorizers) {
      const result = authorizer.authorize(attributes);
      const verdict = result instanceof Promise ? await result : result;
      if (verdict.decision !== 'no-opinion') return verdict;
      if (verdict.reason !== '') reasons.push(verdict.reason);
    }
    if (!wasLoaded)
      throw serviceUnavailable('this server has not loaded its permissions from the store yet', 1);
    return { decision: 'no-opinion', reason: reasons.join('\n') };
  }

  rulesFor(user: User, namespace: string): RulesOfUser {
    const all = this.#authorizers.flatMap((authorizer) => authorizer.rulesFor?.(user, namespace) ?? []);
    return {
      rules: all.flatMap(({ rules }) => rules),
      incomplete: all.some(({ incomplete }) => incomplete),
      error: aggregate(all.map(({ error }) => error).filter((error) => error !== '')),
    };
  }

  /** Returns the Forbidden error for a request, or undefined if it is allowed. */
  async denialOf(attributes: Attributes): Promise<ApiError | undefined> {
    const { decision, reason } = await this.authorize(attributes);
    return decision === 'allow' ? undefined : forbiddenError(attributes, reason);
  }
}

/** Returns the authorization attributes of a request. */
export function attributesOf(user: User, info: RequestInfo): Attributes {
  if (!info.isResource) return { type: 'path', user, verb: info.method.toLowerCase(), path: info.path };
  const { verb = '', group, version, resource, subresource = '', name = '', query } = info;
  // A Namespace counts as being in itself, so a RoleBinding there can grant access to it.
  const { namespace = resource === 'namespaces' ? name : '' } = info;
  const attributes = {
    type: 'resource',
    user,
    verb,
    group,
    version,
    resource,
    subresource,
    namespace,
    name,
  } as const;
  if (verb !== 'list' && verb !== 'watch' && verb !== 'deletecollection') return attributes;
  const fieldSelector = fieldRequirementsOf(query.get('fieldSelector') ?? '');
  // A list that selects one name is authorized as a request for that name.
  const named = fieldSelector.find(({ field, negated }) => field === 'metadata.name' && !negated);
  return {
    ...attributes,
    name: verb === 'deletecollection' ? '' : name || (named?.value ?? ''),
    fieldSelector,
  };
}

/** Builds kube-apiserver's error (responsewriters.ForbiddenMessage). */
export function forbiddenError(attributes: Attributes, reason: string): ApiError {
  const because = reason === '' ? '' : `: ${reason}`;
  const subject = `User "${attributes.user.name}" cannot`;
  if (attributes.type === 'path') {
    const { verb, path } = attributes;
    return forbiddenPath(`${subject} ${verb} path "${path}"${because}`);
  }
  const { verb, group, resource, subresource, namespace, name } = attributes;
  const full = subresource === '' ? resource : `${resource}/${subresource}`;
  const where = namespace === '' ? 'at the cluster scope' : `in the namespace "${namespace}"`;
  const what = `${verb} resource "${full}" in API group "${group}" ${where}`;
  return forbidden({ group, resource }, name, `${subject} ${what}${because}`);
}
