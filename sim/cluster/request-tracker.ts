import { cleanupFinalizer } from '../../src/api/custom/definition-status.ts';
import { equalJson, isMap, listOf, mapOf, textOf, type JsonMap } from '../../src/api/formats/json.ts';
import { fencingTokenHeader } from '../../src/api/meta/fencing-token.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import { decodeUtf8, equalBytes } from '../../src/base/bytes.ts';
import { deployments, pods } from '../../src/client/resources.ts';
import { revisionAnnotation } from '../../src/controllers/workloads/revisions.ts';
import { withOverrides, type EtcdClient } from '../../src/etcd/client/client.ts';
import type { Compare, Event, Key, KeyValue, TxnRequest } from '../../src/mvcc/types.ts';
import type { HttpRequest } from '../../src/platform/http.ts';
import type { Identity } from '../../src/platform/network.ts';
import type { World } from '../engine/world.ts';
import type { ExchangeEnded, HttpListener } from '../engine/network/http-tap.ts';
import {
  claimedUser,
  controllerUser,
  guestHeader,
  parseBody,
  parseObject,
  parseTarget,
  type ApiRequest,
} from './api-request.ts';
import { GuestReconciles } from './guests/guest-reconciles.ts';
import { systemLeasesPath } from './lean/request-observers.ts';
import type { ObservationBus } from './observations.ts';
import { loadAgentPrefix } from './load/load-tally.ts';

/** A write request that has reached an API server. */
interface Exchange {
  readonly request: ApiRequest;
  readonly http: HttpRequest;
  /** When the server responded with a status of 500 or above. It may still be writing. */
  failedAtMillis?: number;
  /** Whether the request has created its object. */
  hasCreated?: boolean;
  /** The decoded body, once `bodyOf` has needed it. */
  body?: JsonMap;
}

/** A transaction that an API server has sent to the store, and the requests that it was serving. */
interface Transaction {
  readonly txn: TxnRequest;
  readonly exchanges: readonly Exchange[];
}

/** How long after an error response an API server is assumed to work on the request. */
const lingerMillis = 120_000;
/** The number of transactions with an unknown outcome that are retained per key. */
const transactionsPerKeyMax = 32;
/** The number of bearer tokens whose subjects are cached. */
const tokensMax = 1000;

/** The resources whose keys do not contain their name. */
const storageNames: Readonly<Record<string, string>> = {
  nodes: 'minions',
  replicationcontrollers: 'controllers',
  ingresses: 'ingress',
  services: 'specs',
};

/** The controllers that create, delete and resize nothing after they have written an object's status. */
const statusLastUsers: ReadonlySet<string> = new Set(
  ['deployment', 'replicaset', 'replication', 'statefulset', 'daemon-set', 'disruption'].map((name) =>
    controllerUser(`${name}-controller`),
  ),
);

/** The kinds whose status API servers maintain. */
const serverStatusKinds: ReadonlySet<string> = new Set([
  'APIService',
  'CustomResourceDefinition',
  'FlowSchema',
]);

/** The fields of `metadata` that a write changes, whatever the client has sent. */
const serverFields: ReadonlySet<string> = new Set(['resourceVersion', 'managedFields', 'generation']);

/** Heartbeats and events are not attributed, because checkers do not observe them. */
const untrackedPath = /\/(?:events|kube-node-lease\/leases)(?:[/?]|$)/;
const tokenPath = /^\/api\/v1\/namespaces\/kube-system\/serviceaccounts\/([^/]+)\/token/;

/**
 * Attributes stored changes to API requests from outside the API server. It observes requests on the network,
 * and transactions at each server's store client. A change is matched to its transaction by key and value, and
 * the transaction to one of the requests that its server was serving. No response is needed, so attribution
 * also works if the response is lost or the server crashes.
 */
export class RequestTracker implements HttpListener {
  hasGuestReadSystemLeases = false;
  readonly #world: World;
  readonly #sink: ObservationBus;
  readonly #sent = new WeakMap<HttpRequest, ApiRequest>();
  /** The requests in progress, by server. */
  readonly #serving = new Map<string, Set<Exchange>>();
  readonly #transactions = new Map<Key, Transaction[]>();
  /** For each host and user, when its latest request ended, and that request's `decidedAfterMillis`. */
  readonly #lastEnded = new Map<string, { atMillis: number; decidedAfterMillis: number }>();
  /** For each host and service account, since when the controller has waited for its token. */
  readonly #awaitingToken = new Map<string, number>();
  readonly #guestReconciles = new GuestReconciles();
  readonly #usersByToken = new Map<string, string>();

  constructor(world: World, sink: ObservationBus) {
    this.#sink = sink;
    this.#world = world;
  }

  sent(host: string, identity: Identity | undefined, http: HttpRequest): ExchangeEnded | undefined {
    const { method, path } = http;
    this.hasGuestReadSystemLeases ||=
      method === 'GET' && guestHeader in http.headers && systemLeasesPath.test(path);
    if (!path.startsWith('/api') || path.includes('watch=true') || untrackedPath.test(path)) return undefined;
    const sentAtMillis = this.#world.now;
    const guest = http.headers[guestHeader];
    const account = tokenPath.exec(path)?.[1];
    if (account !== undefined) return this.#tokenRequested(`${host} ${controllerUser(account)}`, guest);
    // Checkers must not mistake a scenario's clients for the components whose identity they may use.
    const agent = http.headers['user-agent'] ?? '';
    const user = agent.startsWith(loadAgentPrefix) ? agent : this.#userOf(http, identity);
    const client = `${host} ${user}`;
    const decidedAfterMillis = this.#decidedAfterMillis(client, guest);
    const target = method === 'GET' ? undefined : parseTarget(http);
    const request: ApiRequest | undefined = target && {
      ...target,
      user,
      ...(guest !== undefined && { guest }),
      host,
      sentAtMillis,
      sentAtWallMillis: this.#world.host(host).clock.wallMillis(),
      clockDriftMillis: this.#world.host(host).clock.driftMillis,
      clockErrorMillis: this.#world.clockErrorMillis,
      decidedAfterMillis,
    };
    if (request !== undefined) this.#sent.set(http, request);
    const bindingEnded = request?.guest === undefined ? undefined : this.#reportBinding(request, http);
    const isLastWrite = request !== undefined && guest === undefined && this.#isLastWrite(request, http);
    return (status) => {
      if (request !== undefined) request.outcome = { atMillis: this.#world.now, status };
      this.#sink.emit({ type: 'request-ended', host, user, guest, method, path, status });
      bindingEnded?.(status);
      if (target?.resource === 'volumeattachments' && target.verb === 'create')
        this.#sink.state.failedWrites.attachmentEnded(parseObject(http.body), status, this.#world.now);
      const mayBeRetried = status === 429 || (status === undefined && method === 'GET');
      const endsReconcile = isLastWrite && status === 200;
      if (guest !== undefined)
        this.#guestReconciles.ended(client, sentAtMillis, this.#world.now, mayBeRetried);
      else if (!endsReconcile) this.#ended(client, decidedAfterMillis);
    };
  }

  received(host: string, http: HttpRequest): ExchangeEnded | undefined {
    const request = this.#sent.get(http);
    const serving = this.#serving.get(host);
    if (request === undefined || serving === undefined) return undefined;
    const exchange: Exchange = { request, http };
    serving.add(exchange);
    return (status = 500) => {
      if (status < 500) serving.delete(exchange);
      else exchange.failedAtMillis = this.#world.now;
    };
  }

  /** Wraps the store client of an API server that is starting, without changing its behaviour. */
  observeStore(etcd: EtcdClient, server: string): EtcdClient {
    const serving = new Set<Exchange>();
    this.#serving.set(server, serving);
    for (const client of this.#awaitingToken.keys())
      if (client.startsWith(`${server} `)) this.#awaitingToken.delete(client);
    return withOverrides(etcd, {
      txn: (txn) => {
        const response = etcd.txn(txn);
        const [first] = txn.success;
        if (serving.size > 0 && (first?.type === 'put' || first?.type === 'delete-range'))
          this.#track(first.request.key, txn, serving, response);
        return response;
      },
    });
  }

  /**
   * Returns the request that caused a revision. `event` is the revision's first event, which changed `previous`
   * to `object`. `stored` returns the current value of a key.
   */
  causeOf(
    event: Event,
    object: ApiObject,
    previous: ApiObject | undefined,
    stored: (key: Key) => KeyValue | undefined,
  ): ApiRequest | undefined {
    const transaction = this.#transactions
      .get(event.kv.key)
      ?.findLast(({ txn }) => produces(txn, event) && txn.compare.every((one) => held(one, event, stored)));
    if (transaction === undefined) return undefined;
    let best: Exchange | undefined;
    let bestScore = 0;
    if (previous !== undefined && isDefinitionCleanup(event, object, previous, stored)) return undefined;
    // A dry run is the cause only if no other request can be.
    const writes = transaction.exchanges.filter(({ request }) => request.isDryRun !== true);
    for (const exchange of writes.length > 0 ? writes : transaction.exchanges) {
      const fit = fitOf(exchange, event, object, previous);
      if (fit === 0) continue;
      const score =
        transaction.exchanges.length === 1 ? fit : fit + tieBreakOf(exchange, transaction.txn, event, object);
      if (score > bestScore) [best, bestScore] = [exchange, score];
    }
    if (best !== undefined && previous === undefined) best.hasCreated = true;
    return best?.request;
  }

  #track(key: Key, txn: TxnRequest, serving: Set<Exchange>, response: Promise<unknown>): void {
    for (const exchange of serving)
      if ((exchange.failedAtMillis ?? Infinity) + lingerMillis < this.#world.now) serving.delete(exchange);
    const exchanges = [...serving].filter(({ request }) => mayWrite(request, key));
    if (exchanges.length === 0) return;
    const transaction = { txn, exchanges };
    const others = this.#transactions.get(key)?.slice(1 - transactionsPerKeyMax) ?? [];
    this.#transactions.set(key, [...others, transaction]);
    const forget = (): void => {
      const rest = this.#transactions.get(key)?.filter((one) => one !== transaction) ?? [];
      if (rest.length === 0) this.#transactions.delete(key);
      else this.#transactions.set(key, rest);
    };
    // A transaction whose outcome is unknown is retained, because it can still take effect.
    response.then(forget, () => {});
  }

  /** Reports a guest's request if it is a binding. The built-in scheduler's API client reports its own. */
  #reportBinding(guestRequest: ApiRequest, { body }: HttpRequest): ExchangeEnded | undefined {
    const { host, subresource, namespace, name = '', isDryRun } = guestRequest;
    if (subresource !== 'binding' || isDryRun === true) return undefined;
    const { metadata, target } = parseObject(body);
    const podUid =
      textOf(mapOf(metadata)['uid']) || this.#sink.state.get(pods, namespace, name)?.metadata.uid;
    if (podUid === undefined) return undefined;
    this.#sink.emit({
      type: 'binding-sent',
      host,
      podUid,
      node: textOf(mapOf(target)['name']),
      guestRequest,
    });
    return (status = 500) => {
      if (status >= 300) this.#sink.emit({ type: 'binding-failed', podUid });
    };
  }

  /** Reports whether a built-in controller's reconcile ends with this request. */
  #isLastWrite(
    { user, resource, subresource, namespace, name = '' }: ApiRequest,
    { body }: HttpRequest,
  ): boolean {
    if (subresource !== 'status' || !statusLastUsers.has(user)) return false;
    if (resource !== 'deployments') return true;
    // The Deployment controller records a new revision through this subresource, before it resizes ReplicaSets.
    const sent = mapOf(mapOf(parseObject(body)['metadata'])['annotations']);
    const stored = this.#sink.state.get(deployments, namespace, name)?.metadata.annotations;
    return sent[revisionAnnotation] === stored?.[revisionAnnotation];
  }

  #decidedAfterMillis(client: string, guest: string | undefined): number {
    const { now } = this.#world;
    if (guest !== undefined) return this.#guestReconciles.decidedAfterMillis(client, now);
    const last = this.#lastEnded.get(client);
    return last?.atMillis === now ? last.decidedAfterMillis : now;
  }

  /** A controller's first request waits for its token, however many attempts that takes. */
  #tokenRequested(client: string, guest: string | undefined): ExchangeEnded {
    const sinceMillis = this.#awaitingToken.getOrInsertComputed(client, () => this.#world.now);
    return (status = 500) => {
      if (status < 300) this.#awaitingToken.delete(client);
      if (guest === undefined) this.#ended(client, sinceMillis);
      else this.#guestReconciles.ended(client, sinceMillis, this.#world.now, false);
    };
  }

  #ended(client: string, decidedAfterMillis: number): void {
    const atMillis = this.#world.now;
    const last = this.#lastEnded.get(client);
    if (last?.atMillis !== atMillis || decidedAfterMillis < last.decidedAfterMillis)
      this.#lastEnded.set(client, { atMillis, decidedAfterMillis });
  }

  #userOf(http: HttpRequest, identity: Identity | undefined): string {
    const token = http.headers['authorization'];
    if (token === undefined) return claimedUser(http, identity);
    if (this.#usersByToken.size >= tokensMax) this.#usersByToken.clear();
    return this.#usersByToken.getOrInsertComputed(token, () => claimedUser(http, identity));
  }
}

/** Reports whether a request addresses the key. An eviction also writes a disruption budget. */
function mayWrite({ resource, subresource, namespace, name }: ApiRequest, key: Key): boolean {
  if (subresource === 'eviction' && key.startsWith(`/registry/poddisruptionbudgets/${namespace}/`))
    return true;
  const scope = namespace === undefined || resource === 'namespaces' ? '' : `${namespace}/`;
  const collection = `/${storageNames[resource] ?? resource}/${scope}`;
  return name === undefined ? key.includes(collection) : key.endsWith(collection + name);
}

function produces({ success: [first] }: TxnRequest, { type, kv }: Event): boolean {
  return first?.type === 'put'
    ? type === 'put' && equalBytes(first.request.value, kv.value)
    : type === 'delete';
}

/** Evaluates the comparisons that distinguish competing transactions: the key's revision and the fence. */
function held(compare: Compare, { kv, prevKv }: Event, stored: (key: Key) => KeyValue | undefined): boolean {
  if (compare.key === kv.key) return compare.target !== 'mod' || compare.modRevision === prevKv?.modRevision;
  if (compare.target !== 'value') return true;
  const value = stored(compare.key)?.value;
  return value !== undefined && equalBytes(value, compare.value);
}

/**
 * Prefers a request with the transaction's fencing token, and then one that was meant for this version, whatever
 * their fit. Among equal fits, it prefers a request whose body was stored.
 */
function tieBreakOf(exchange: Exchange, txn: TxnRequest, { type, prevKv }: Event, object: ApiObject): number {
  const { http, request, failedAtMillis } = exchange;
  const hasObject = request.verb === 'update' || request.verb === 'create';
  const body = bodyOf(exchange);
  const sent = hasObject ? body : {};
  const { uid, resourceVersion } = request.verb === 'create' ? {} : mapOf(body['metadata']);
  const isMeant =
    ['', object.metadata.uid].includes(textOf(uid)) &&
    (type === 'delete' || [0, prevKv?.modRevision].includes(Number(textOf(resourceVersion))));
  const differences = countDifferences(sent, mapOf(object));
  const replacesLists = http.headers['content-type'] === 'application/merge-patch+json';
  const unapplied =
    request.verb === 'patch' && type === 'put' ? countUnapplied(body, object, replacesLists) : 0;
  return (
    (hasSameFence(http, txn) ? 8 : 0) +
    (isMeant ? 4 : 0) +
    0.4 / (1 + differences + unapplied) -
    (failedAtMillis === undefined ? 0 : 0.001)
  );
}

/** Counts the fields of a body, and of its maps, that were stored with another value. */
function countDifferences(sent: JsonMap, stored: JsonMap): number {
  let count = 0;
  for (const [part, content] of Object.entries(sent)) {
    if (!isMap(content)) count += Number(!equalJson(content, stored[part] ?? 0));
    for (const [field, value] of Object.entries(mapOf(content)))
      if (!serverFields.has(field) && !equalJson(value, mapOf(stored[part])[field] ?? 0)) count++;
  }
  return count;
}

/**
 * Counts the values of a patch that `stored` lacks, and the items that it would have removed. An item of a list is
 * compared with its closest match.
 */
function countUnapplied(patch: unknown, stored: unknown, replacesLists: boolean): number {
  let count = 0;
  if (Array.isArray(patch)) {
    if (replacesLists) count = Math.max(0, listOf(stored).length - patch.length);
    for (const item of patch)
      count += Math.min(
        ...[undefined, ...listOf(stored)].map((other) => countUnapplied(item, other, replacesLists)),
      );
  } else if (isMap(patch)) {
    if (patch['$patch'] === 'delete') return 0;
    for (const [field, value] of Object.entries(patch))
      if (!field.startsWith('$') && field !== 'resourceVersion')
        count += countUnapplied(value, mapOf(stored)[field], replacesLists);
  } else if (patch !== (stored ?? null)) count = 1;
  return count;
}

function hasSameFence({ headers }: HttpRequest, { compare }: TxnRequest): boolean {
  const fence = compare.find((one) => one.target === 'value');
  return (fence && JSON.parse(decodeUtf8(fence.value))) === headers[fencingTokenHeader];
}

/** Rates how well a request explains a change, from 0 (it cannot have caused it) to 4. */
function fitOf(exchange: Exchange, event: Event, object: ApiObject, previous: ApiObject | undefined): number {
  const { verb, subresource, deletion } = exchange.request;
  if (previous === undefined) {
    if (deletion !== undefined || subresource !== undefined) return 0;
    return verb === 'create' ? fitOfCreate(exchange, object) : 1;
  }
  if (verb === 'create' && subresource === undefined) return 0;
  if (subresource === undefined && isServerUpkeep(event, object, previous)) return 0;
  const [before, after] = [previous.metadata, object.metadata];
  if (subresource === 'eviction' && object.kind !== 'Pod')
    return disruptedPodsOf(object).includes(exchange.request.name ?? '') &&
      disruptedPodsOf(object).length > disruptedPodsOf(previous).length
      ? 4
      : 1;
  const isRemoval = event.type === 'delete';
  const isMarking =
    before.deletionTimestamp !== after.deletionTimestamp ||
    before.deletionGracePeriodSeconds !== after.deletionGracePeriodSeconds;
  // The update that removes the last finalizer also removes the object.
  const isFinalized = isRemoval && before.deletionTimestamp !== undefined && before.finalizers !== undefined;
  if (deletion === undefined) {
    if (isMarking) return 0;
    if (isRemoval) return isFinalized ? (subresource === undefined ? 4 : 3) : 1;
    if (subresource === 'binding') return isBound(object) && !isBound(previous) ? 4 : 0;
    return (subresource === 'status') === (statusOf(previous) !== statusOf(object)) ? 3 : 2;
  }
  const { uid = before.uid, resourceVersion } = deletion.preconditions ?? {};
  if (uid !== before.uid) return 1;
  if (subresource === 'eviction') {
    // An eviction that is allowed adds a condition first, and then deletes the pod.
    if (!isEvicted(object)) return 1;
    return isMarking || isRemoval ? 2 : isEvicted(previous) ? 1 : 4;
  }
  if (isFinalized || (!isMarking && !isRemoval)) return 1;
  const { gracePeriodSeconds: graceSeconds, propagationPolicy = 'Background' } = deletion;
  const isAsRequested =
    (resourceVersion === undefined || Number(resourceVersion) === event.prevKv?.modRevision) &&
    (graceSeconds === undefined || graceSeconds === (after.deletionGracePeriodSeconds ?? 0)) &&
    (propagationPolicy === 'Background' || (!isRemoval && after.finalizers !== undefined));
  return isAsRequested ? (graceSeconds === undefined ? 3 : 4) : 1.5;
}

/** Reports whether a change deletes an object of a terminating definition, as API servers do without a request. */
function isDefinitionCleanup(
  { type, kv }: Event,
  { metadata }: ApiObject,
  previous: ApiObject,
  stored: (key: Key) => KeyValue | undefined,
): boolean {
  if (type !== 'delete' && metadata.deletionTimestamp === previous.metadata.deletionTimestamp) return false;
  const [group, plural] = kv.key.split('/').slice(2);
  const definition = stored(`/registry/apiextensions.k8s.io/customresourcedefinitions/${plural}.${group}`);
  return definition !== undefined && 'deletionTimestamp' in mapOf(parseBody(definition.value)['metadata']);
}

/** Reports whether only a status or finalizer changed that API servers write without a request. */
function isServerUpkeep({ type }: Event, object: ApiObject, previous: ApiObject): boolean {
  if (!serverStatusKinds.has(object.kind)) return false;
  if (type === 'delete') return equalJson(previous.metadata.finalizers, [cleanupFinalizer]);
  const clientFields = ({ metadata, ...rest }: ApiObject): JsonMap => ({
    ...metadata,
    spec: mapOf(mapOf(rest)['spec']),
    resourceVersion: '',
    managedFields: [],
    finalizers: (metadata.finalizers ?? []).filter((one) => one !== cleanupFinalizer),
  });
  return equalJson(clientFields(object), clientFields(previous));
}

function fitOfCreate(exchange: Exchange, { metadata }: ApiObject): number {
  const { name, generateName } = mapOf(bodyOf(exchange)['metadata']);
  const hasPrefix = textOf(generateName) === metadata.generateName;
  // Requests with the same prefix look alike, so this one may have been credited with the object of another.
  if (exchange.hasCreated === true) return hasPrefix ? 2 : 0;
  if (name === metadata.name) return 4;
  return hasPrefix ? 3 : 1;
}

function bodyOf(exchange: Exchange): JsonMap {
  return (exchange.body ??= parseObject(exchange.http.body));
}

function statusOf(object: ApiObject): string {
  return JSON.stringify(mapOf(object)['status']);
}

function disruptedPodsOf(budget: ApiObject): readonly string[] {
  return Object.keys(mapOf(mapOf(mapOf(budget)['status'])['disruptedPods']));
}

function isBound(pod: ApiObject): boolean {
  return ((pod as Pod).spec.nodeName ?? '') !== '';
}

function isEvicted(pod: ApiObject): boolean {
  return (pod as Pod).status?.conditions?.some(({ reason }) => reason === 'EvictionByEvictionAPI') === true;
}
