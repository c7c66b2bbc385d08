import { mapOf, textOf, type JsonMap } from '../../src/api/formats/json.ts';
import { decodeProtobuf, decodeProtobufObject } from '../../src/api/formats/protobuf.ts';
import { startsWithMagic } from '../../src/api/schema/protobuf-envelope.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import { unverifiedClaims } from '../../src/apiserver/authentication/tokens/json-web-token.ts';
import { parseRequestInfo, type Verb } from '../../src/apiserver/requests/request-info.ts';
import { decodeUtf8 } from '../../src/base/bytes.ts';
import type { HttpRequest } from '../../src/platform/http.ts';
import type { Identity } from '../../src/platform/network.ts';
import type { InvolvedOperation } from './involved-operation.ts';

/** A write request to an API server, as observed on the network. */
export interface ApiRequest extends RequestTarget {
  /** The subject of the bearer token or the client certificate. */
  readonly user: string;
  /** The name of the scenario's controller that sent it, if one did. */
  readonly guest?: string;
  /** The client's host. */
  readonly host: string;
  readonly sentAtMillis: number;
  /** The client's wall clock at that time. */
  readonly sentAtWallMillis: number;
  /** The most by which faults have changed a duration on the client's monotonic clock. */
  readonly clockDriftMillis: number;
  /** The most by which faults have changed the difference between two timestamps. */
  readonly clockErrorMillis: number;
  /**
   * The earliest time at which the client can have decided on this request. A request that is sent at the
   * instant at which another one of the same user ends may continue the same reconcile, so it inherits this
   * time. For a guest, `GuestReconciles` also allows for waits inside its client.
   */
  readonly decidedAfterMillis: number;
  readonly knowledge?: SenderKnowledge;
  /** Set when the exchange ends for the client. `status` is undefined if it received no response. */
  outcome?: { readonly atMillis: number; readonly status: number | undefined };
}

/** What the sender of a request had received, by resource. Only the run of a single component records it. */
export interface SenderKnowledge {
  /** Returns the revisions of its informers at each call of the reconcile. */
  cached(resource: string): readonly number[];
  /** Reports whether its newest informer had listed before the reconcile. */
  hasListed(resource: string): boolean;
  respondedAtMillis(resource: string): number;
  /** Returns the results of the reconcile's reads of one key, or of its lists. NotFound is an empty result. */
  reads(resource: string, key?: string): (readonly ApiObject[])[];
  /** Returns what it has received under an object's name, in order of arrival. */
  received(
    resource: string,
    object: ApiObject,
  ): readonly { object: ApiObject; via: string; atMillis: number }[];
}

interface RequestTarget {
  readonly verb: Verb;
  /** The plural resource name. */
  readonly resource: string;
  readonly subresource: string | undefined;
  readonly namespace: string | undefined;
  /** Undefined for a collection. */
  readonly name: string | undefined;
  readonly isDryRun?: true;
  /** The options of a delete or an eviction. */
  readonly deletion?: DeletionOptions;
}

interface DeletionOptions {
  readonly gracePeriodSeconds?: number;
  readonly propagationPolicy?: string;
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
}

/** Carries `ApiRequest.guest`. */
export const guestHeader = 'x-drydock-controller';

const controllerAccountPrefix = 'system:serviceaccount:kube-system:';

/** Returns the user name of a controller's service account. */
export function controllerUser(account: string): string {
  return controllerAccountPrefix + account;
}

/** Returns the leader-elected component that sent a request, which is also the name of its Lease. */
export function electedComponentOf({ user, guest }: ApiRequest): string | undefined {
  if (guest !== undefined) return undefined;
  if (user === 'system:kube-scheduler') return 'kube-scheduler';
  const isController = user === 'system:kube-controller-manager' || user.startsWith(controllerAccountPrefix);
  return isController ? 'kube-controller-manager' : undefined;
}

/** Returns the name of a guest's cache in `cache-moved` facts. A replaced scheduler is a process of its own. */
export function guestCacheName(host: string, guest: string, isScheduler: boolean, resource: string): string {
  return `${host} ${isScheduler ? 'scheduler' : 'controller'}/${guest} ${resource}`;
}

/** Returns the name of the cache from which the sender of a request reads a resource. */
export function cacheNameOf(request: ApiRequest, resource: string): string {
  const { host, guest, user } = request;
  return guest === undefined
    ? `${host} ${electedComponentOf(request)} ${resource}`
    : guestCacheName(host, guest, user === 'system:kube-scheduler', resource);
}

/** Returns a short name for the sender of a request, such as `replicaset-controller on server-1`. */
export function actorOf({ user, guest, host }: ApiRequest): string {
  if (guest !== undefined) return guest === host ? guest : `${guest} on ${host}`;
  if (user.startsWith('system:node:')) return `the kubelet on ${host}`;
  return `${user.replace(controllerAccountPrefix, '').replace(/^system:/, '')} on ${host}`;
}

/** Describes a request that changed the object with the label `target`, for a violation's evidence. */
export function operationOf(request: ApiRequest, target: string): InvolvedOperation {
  const { verb, subresource, sentAtMillis } = request;
  const description = subresource === undefined ? `${verb} ${target}` : `${verb} ${subresource} of ${target}`;
  return { atMillis: sentAtMillis, actor: actorOf(request), description };
}

/** Returns the user that a request claims to be. Credentials are not verified. */
export function claimedUser(
  { headers }: Pick<HttpRequest, 'headers'>,
  identity: Identity | undefined,
): string {
  const token = headers['authorization'];
  if (token === undefined) return identity?.user ?? 'system:anonymous';
  return textOf(unverifiedClaims(token)['sub']) || 'system:anonymous';
}

/** Returns what a write request addresses, or undefined if it is not an API request. */
export function parseTarget({ method, path, body }: HttpRequest): RequestTarget | undefined {
  const info = parseRequestInfo(method, path);
  if (!info.isResource || info.verb === undefined) return undefined;
  const { verb, resource, subresource, namespace, name } = info;
  const dryRun = { isDryRun: true } as const;
  const target = { verb, resource, subresource, namespace, name, ...(info.query.has('dryRun') && dryRun) };
  if (method === 'DELETE') {
    const deletion = body.length === 0 ? deletionIn(info.query) : parseBody(body, 'meta/v1.DeleteOptions');
    return { ...target, deletion, ...(String(mapOf(deletion)['dryRun']) === 'All' && dryRun) };
  }
  if (subresource !== 'eviction') return target;
  return { ...target, deletion: mapOf(parseBody(body, 'policy/v1.Eviction')['deleteOptions']) };
}

function deletionIn(query: URLSearchParams): DeletionOptions {
  const [grace, policy] = [query.get('gracePeriodSeconds'), query.get('propagationPolicy')];
  return {
    ...(grace !== null && { gracePeriodSeconds: Number(grace) }),
    ...(policy !== null && { propagationPolicy: policy }),
  };
}

/** Like `parseBody`, but decodes protobuf as the kind that its envelope names. */
export function parseObject(body: Uint8Array): JsonMap {
  if (!startsWithMagic(body)) return parseBody(body);
  try {
    return mapOf(decodeProtobufObject(body));
  } catch {
    return {};
  }
}

/** Decodes JSON, or protobuf if `type` is given. A guest may send anything, so other bodies count as empty. */
export function parseBody(body: Uint8Array, type?: string): JsonMap {
  try {
    return mapOf(JSON.parse(decodeUtf8(body)));
  } catch {
    const decoded = type === undefined ? undefined : decodeProtobuf(body, type);
    return decoded?.ok === true ? mapOf(decoded.value.object) : {};
  }
}
