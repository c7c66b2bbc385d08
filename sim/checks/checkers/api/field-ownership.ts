import { equalJson, listOf, mapOf, type JsonMap } from '../../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { parseRequestInfo } from '../../../../src/apiserver/requests/request-info.ts';
import type { HttpRequest } from '../../../../src/platform/http.ts';
import { parseBody } from '../../../cluster/api-request.ts';
import { objectLabel, type ClusterState } from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';
import { keyOf } from './collection.ts';
import { mayBeMutated } from './mutating-admission.ts';

const configMapPath = /^\/api\/v1\/namespaces\/([^/]+)\/configmaps\/([^/?]+)/;

/**
 * Checks updates, merge patches and server-side apply against a model of ConfigMap data. Each stored change must be
 * what one pending request produces from the version that it replaced, so a write that is computed from an older
 * version, or that takes another manager's field, is reported.
 */
export class FieldOwnership implements Checker {
  readonly name = 'field-ownership';
  readonly factTypes: readonly FactType[] = ['api-received', 'api-responded', 'object-changed'];
  exercised = false;
  /** By namespace and name, the writes that can still take effect. */
  readonly #pending = new Map<string, Set<HttpRequest>>();

  observe(fact: Observation, state: ClusterState): Violation | undefined {
    if (fact.type === 'api-received') this.#pendingFor(fact.request)?.add(fact.request);
    else if (fact.type === 'api-responded' && fact.status < 500)
      this.#pendingFor(fact.request)?.delete(fact.request);
    if (fact.type !== 'object-changed') return undefined;
    const { object, previous, revision, atMillis, request } = fact;
    if (object.kind !== 'ConfigMap' || previous === undefined || request === undefined) return undefined;
    if (equalJson(dataOf(previous), dataOf(object)) || mayBeMutated(object, state)) return undefined;
    this.exercised = true;
    if ([...(this.#pending.get(keyOf(object.metadata)) ?? [])].some((one) => explains(one, previous, object)))
      return undefined;
    const label = objectLabel(object);
    const [from, to] = [previous, object].map((one) => JSON.stringify(dataOf(one)));
    const message = `the data of ${label} went from ${from} to ${to} at revision ${revision}, but no pending request produces that data and its field managers`;
    return { checker: this.name, atMillis, message, objects: [label] };
  }

  #pendingFor({ method, path }: HttpRequest): Set<HttpRequest> | undefined {
    const key =
      method === 'PUT' || method === 'PATCH' ? configMapPath.exec(path)?.slice(1).join('/') : undefined;
    if (key === undefined) return undefined;
    if (!this.#pending.has(key)) this.#pending.set(key, new Set());
    return this.#pending.get(key);
  }
}

function explains(request: HttpRequest, previous: ApiObject, object: ApiObject): boolean {
  const body = parseBody(request.body);
  const [before, sent, after] = [dataOf(previous), dataOf(body), dataOf(object)];
  // JSON patches, YAML, protobuf and patch directives are not modelled.
  if (Object.keys(body).length === 0 || body['data'] === null || '$patch' in sent) return true;
  if (request.method === 'PUT') return equalJson(sent, after);
  const keys = Object.keys({ ...before, ...sent, ...after });
  if (request.headers['content-type']?.includes('apply-patch') !== true)
    return keys.every((key) => after[key] === (key in sent ? (sent[key] ?? undefined) : before[key]));
  const info = parseRequestInfo(request.method, request.path);
  if (!info.isResource) return false;
  const manager = `${info.query.get('fieldManager')} Apply`;
  return keys.every((key) => {
    const [owners, newOwners] = [ownersOf(previous, key), ownersOf(object, key)];
    const others = owners.filter((owner) => owner !== manager);
    if (newOwners.includes(manager) !== key in sent) return false;
    if (key in sent && sent[key] !== before[key])
      return (
        after[key] === sent[key] &&
        newOwners.length === 1 &&
        (others.length === 0 || info.query.get('force') === 'true')
      );
    const isDropped = !(key in sent) && owners.length > 0 && others.length === 0;
    return (
      after[key] === (isDropped ? undefined : before[key]) &&
      others.every((owner) => newOwners.includes(owner))
    );
  });
}

function dataOf(object: object): JsonMap {
  return mapOf(mapOf(object)['data']);
}

/** Returns the manager and operation of each entry of `managedFields` that has a key of the data. */
function ownersOf({ metadata }: ApiObject, key: string): readonly string[] {
  return listOf(mapOf(metadata)['managedFields'])
    .map(mapOf)
    .filter(({ fieldsV1 }) => `f:${key}` in mapOf(mapOf(fieldsV1)['f:data']))
    .map(({ manager, operation }) => [manager, operation].join(' '));
}
