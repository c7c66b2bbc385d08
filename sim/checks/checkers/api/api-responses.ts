import { mapOf, textOf } from '../../../../src/api/formats/json.ts';
import type { Status } from '../../../../src/api/meta/status.ts';
import { allResourceInfos } from '../../../../src/api/schema/resource-info.ts';
import type { ApiList, ApiObject, WatchEvent } from '../../../../src/api/types/meta.ts';
import { parseRequestInfo } from '../../../../src/apiserver/requests/request-info.ts';
import type { HttpRequest } from '../../../../src/platform/http.ts';
import { operationOf, parseTarget } from '../../../cluster/api-request.ts';
import { groupOf, objectLabel, type ClusterState } from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';
import { selectionOf, type Call } from './call.ts';
import { Collection, keyOf } from './collection.ts';
import { checkList, checkObject } from './reads.ts';
import { checkTransition } from './transitions.ts';
import { WatchModel } from './watch-model.ts';
import { checkDelete, checkRejection, checkWrite } from './writes.ts';

/** The model retains every version, so it stops checking responses after this many changes. */
const changesMax = 100_000;

/** The first byte of a stored value that is neither encrypted nor protobuf. */
const openingBrace = 0x7b;

/**
 * Checks the JSON responses of API servers against a reference model: some state that the store had between a
 * request and its response must explain the response. Events, node Leases, encrypted resources, collection
 * deletes and subresources other than `status` are not modelled.
 */
export class ApiResponses implements Checker {
  readonly name = 'api-responses';
  readonly factTypes: readonly FactType[] = [
    'revision-applied',
    'object-changed',
    'api-received',
    'api-responded',
  ];
  exercised = false;
  /** By `group/Kind`, and by `group/resource`. */
  readonly #collections = new Map<string, Collection>();
  readonly #byPrefix = new Map<string, Collection>();
  /** The collections of which some changes are unknown. */
  readonly #unreadable = new Set<Collection>();
  readonly #calls = new WeakMap<HttpRequest, Call & { watch?: WatchModel }>();
  #changeCount = 0;

  constructor() {
    for (const { group, resource, kind, storagePrefix } of allResourceInfos())
      if (storagePrefix !== undefined && kind !== 'Event')
        this.#define(group, resource, storagePrefix, new Collection(kind, false));
  }

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    if (this.#changeCount >= changesMax) return undefined;
    switch (observation.type) {
      case 'revision-applied':
        for (const { type, kv } of observation.events) {
          if (type !== 'put' || kv.value[0] === openingBrace) continue;
          for (const [prefix, collection] of this.#byPrefix)
            if (kv.key.startsWith(prefix)) this.#unreadable.add(collection);
        }
        return undefined;
      case 'object-changed':
        return this.#changed(observation);
      case 'api-received':
        this.#received(observation.request);
        return undefined;
      case 'api-responded': {
        const { server, request, atMillis } = observation;
        const problem = this.#responded(observation, state);
        if (problem === undefined) return undefined;
        return {
          checker: this.name,
          atMillis,
          where: server,
          message: `${request.method} ${request.path} ${problem}`,
        };
      }
      default:
        return undefined;
    }
  }

  #define(group: string, resource: string, prefix: string, collection: Collection): void {
    if (this.#collections.get(`${group}/${resource}`)?.kind === collection.kind) return;
    this.#collections.set(`${group}/${resource}`, collection).set(`${group}/${collection.kind}`, collection);
    this.#byPrefix.set(`${prefix}/`, collection);
  }

  #changed(fact: Observation & { type: 'object-changed' }): Violation | undefined {
    const { object, previous, change, revision, request, atMillis } = fact;
    this.#changeCount++;
    if (object.kind === 'CustomResourceDefinition') {
      const spec = mapOf(mapOf(object)['spec']);
      const [group, { plural, kind }] = [textOf(spec['group']), mapOf(spec['names'])];
      // A definition whose kind is taken is not served.
      if (!this.#collections.has(`${group}/${textOf(kind)}`))
        this.#define(
          group,
          textOf(plural),
          `/registry/${group}/${textOf(plural)}`,
          new Collection(textOf(kind), true),
        );
    }
    const collection = this.#collections.get(`${groupOf(object)}/${object.kind}`);
    if (collection === undefined || this.#unreadable.has(collection)) return undefined;
    collection.add(keyOf(object.metadata), revision, change === 'DELETED' ? undefined : object);
    const broken =
      change === 'MODIFIED' && previous !== undefined ? checkTransition(previous, object) : undefined;
    const problem = request?.isDryRun === true ? 'was changed by a dry run' : broken;
    if (problem === undefined) return undefined;
    const label = objectLabel(object);
    const operations = request === undefined ? [] : [operationOf(request, label)];
    return {
      checker: this.name,
      atMillis,
      message: `${label} ${problem} at revision ${revision}`,
      objects: [label],
      operations,
    };
  }

  #received(http: HttpRequest): void {
    const info = parseRequestInfo(http.method, http.path);
    if (!info.isResource || http.headers['accept']?.includes('as=Table') === true) return;
    const { group, version, resource, subresource = 'status', namespace = 'kube-node-lease' } = info;
    const collection = this.#collections.get(`${group}/${resource}`);
    if (collection === undefined || subresource !== 'status') return;
    if (resource === 'leases' && namespace === 'kube-node-lease') return;
    const apiVersion = group === '' ? version : `${group}/${version}`;
    const call = { http, info, apiVersion, collection, arrivalRevision: collection.revision };
    const selects = info.verb === 'watch' ? selectionOf(info) : undefined;
    this.#calls.set(http, selects === undefined ? call : { watch: new WatchModel(call, selects), ...call });
  }

  #responded(
    { request, status, read }: Observation & { type: 'api-responded' },
    state: ClusterState,
  ): string | undefined {
    const call = this.#calls.get(request);
    if (call === undefined || this.#unreadable.has(call.collection)) return undefined;
    this.exercised = true;
    if (status >= 300)
      return status === 404 || status === 409 ? checkRejection(call, read() as Status) : undefined;
    switch (call.info.verb) {
      case 'get':
        return checkObject(call, read() as ApiObject);
      case 'list':
        return checkList(call, read() as ApiList<ApiObject>);
      case 'watch': {
        const event = read() as WatchEvent<ApiObject> | { readonly type: 'ERROR' };
        return event.type === 'ERROR' ? undefined : call.watch?.check(event);
      }
      case 'delete':
        return parseTarget(request)?.isDryRun === true ? undefined : checkDelete(call);
      case 'create':
      case 'update':
      case 'patch':
        if (call.info.query.has('dryRun')) return undefined;
        return checkWrite(call, read() as ApiObject, state);
      default:
        return undefined;
    }
  }
}
