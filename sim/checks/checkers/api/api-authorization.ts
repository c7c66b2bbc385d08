import type { Status } from '../../../../src/api/meta/status.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { parseRequestInfo } from '../../../../src/apiserver/requests/request-info.ts';
import type { HttpRequest, HttpServerRequest } from '../../../../src/platform/http.ts';
import { claimedUser } from '../../../cluster/api-request.ts';
import type { ClusterState } from '../../../cluster/cluster-state.ts';
import { retentionMillis, type Track } from '../../../cluster/object-history.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';
import { versionsSince } from '../workloads/objects.ts';
import { CacheHorizon } from './cache-horizon.ts';
import { allows, grantsOf, type Access, type Grant } from './rbac-model.ts';

/** The resources that a kubelet may read only for its own pods. */
const podResources = /\/(configmaps|secrets)\b/;

/** Checks each decision of the RBAC authorizer, and that a kubelet reads only the ConfigMaps and Secrets of its pods. */
export class ApiAuthorization implements Checker {
  readonly name = 'api-authorization';
  readonly factTypes: readonly FactType[] = [
    'api-received',
    'api-responded',
    'object-changed',
    'health-sampled',
  ];
  exercised = false;
  readonly #horizon = new CacheHorizon();
  /** The horizon at the arrival of each request that has no response yet. */
  readonly #pending = new WeakMap<HttpRequest, number>();
  /** A server denies requests while it starts, which only the next health sample shows. */
  #denial: Violation | undefined;
  readonly #grantsByUser = new Map<string, readonly Grant[]>();
  readonly #usersByToken = new Map<string, string>();

  observe(fact: Observation, state: ClusterState): Violation | undefined {
    if (fact.type === 'health-sampled') {
      this.#horizon.sampled(fact.health, fact.atMillis);
      if (!this.#horizon.isCalm) this.#denial = undefined;
      return this.#denial;
    }
    if (fact.type === 'api-received') this.#pending.set(fact.request, this.#horizon.millis);
    else if (fact.type === 'object-changed' && fact.object.apiVersion.startsWith('rbac.'))
      this.#grantsByUser.clear();
    if (fact.type !== 'api-responded') return undefined;
    const { request, atMillis, server } = fact;
    const sinceMillis = this.#pending.get(request);
    this.#pending.delete(request);
    if (sinceMillis === undefined || Math.max(0, sinceMillis) < atMillis - retentionMillis) return undefined;
    const access = this.#accessOf(request as HttpServerRequest);
    const problem = access && this.#check(access, fact, sinceMillis, state);
    if (problem === undefined) return undefined;
    const violation = {
      checker: this.name,
      atMillis,
      where: server,
      message: `${request.method} ${request.path} by ${access!.user} ${problem}`,
    };
    if (fact.status !== 403) return violation;
    this.#denial ??= violation;
    return undefined;
  }

  #check(
    access: Access,
    { status, read }: Observation & { type: 'api-responded' },
    sinceMillis: number,
    { history }: ClusterState,
  ): string | undefined {
    const key = `${access.user} ${access.groups.join()}`;
    const grants = this.#grantsByUser.getOrInsertComputed(key, () => grantsOf(access, history));
    this.exercised = true;
    if (status === 403 && this.#horizon.isCalm) {
      const isDenial =
        (read() as Status).message?.includes(`cannot ${access.verb} resource "${access.resource}"`) === true;
      return isDenial && grants.some((grant) => allows(grant, access, 'every', sinceMillis))
        ? 'was denied although a role binding allows it'
        : undefined;
    }
    if (status >= 300 || grants.some((grant) => allows(grant, access, 'some', sinceMillis))) return undefined;
    if (!access.groups.includes('system:nodes')) return 'was allowed although no role binding allows it';
    const refers = (pod: Pod | undefined): boolean =>
      pod !== undefined &&
      access.user === `system:node:${pod.spec.nodeName}` &&
      pod.metadata.namespace === access.namespace &&
      JSON.stringify(pod.spec).includes(`"${access.name}"`);
    return [...history.ofKind('Pod')].some((track) =>
      versionsSince(track as Track<Pod>, sinceMillis).some(refers),
    )
      ? undefined
      : 'was allowed although no pod of that node refers to the object';
  }

  /** Returns undefined for administrators, and for requests that the model does not cover. */
  #accessOf(request: HttpServerRequest): Access | undefined {
    const caller = this.#callerOf(request);
    if (
      caller === undefined ||
      caller.groups.includes('system:masters') ||
      'impersonate-user' in request.headers
    )
      return undefined;
    if (caller.groups.includes('system:nodes') && !podResources.test(request.path)) return undefined;
    const info = parseRequestInfo(request.method, request.path);
    if (!info.isResource || info.verb === undefined) return undefined;
    const { verb, group, resource, subresource, query } = info;
    const name = info.name ?? /metadata\.name==?([^,]+)/.exec(query.get('fieldSelector') ?? '')?.[1];
    return {
      user: caller.user,
      groups: [...caller.groups, 'system:authenticated'],
      verb,
      group,
      name,
      resource: subresource === undefined ? resource : `${resource}/${subresource}`,
      namespace: resource === 'namespaces' ? info.name : info.namespace,
    };
  }

  #callerOf(request: HttpServerRequest): Pick<Access, 'user' | 'groups'> | undefined {
    const token = request.headers['authorization'];
    if (token === undefined || request.identity !== undefined) return request.identity;
    const user = this.#usersByToken.getOrInsertComputed(token, () => claimedUser(request, undefined));
    const [, kind, namespace] = user.split(':');
    return kind === 'serviceaccount'
      ? { user, groups: ['system:serviceaccounts', `system:serviceaccounts:${namespace}`] }
      : undefined;
  }
}
