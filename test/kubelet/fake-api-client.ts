import type { Request } from '../../sim/swarm/component/api/connection.ts';
import { createModelClient } from '../../sim/swarm/component/api/model-client.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import type { ApiClient, ResourceClient, ResourceRef } from '../../src/client/api-client.ts';
import { keyOf } from '../../src/client/informer.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { createLenientApi } from '../client/lenient-api.ts';

/** A client of the API model without latency, which also gives a test direct access to the objects. */
export class FakeApiClient implements ApiClient {
  readonly #api = createLenientApi();
  readonly #heldDeliveries: (() => void)[] = [];
  readonly #client = createModelClient(this.#api, {
    send: async (request, perform) => this.#send(request, perform),
    awaitDelivery: (_resource, deliver) => (this.down ? this.#heldDeliveries.push(deliver) : deliver()),
  });
  readonly read = this.#client.read;
  /** While true, every request fails and watches deliver no events. */
  down = false;
  /** The users for whom SubjectAccessReviews are allowed. */
  readonly trusted = new Set<string>();
  /** The users whose tokens fail a TokenReview. */
  readonly revokedUsers = new Set<string>();
  /** Every successful write, such as `PATCH(status) pods/web`. */
  readonly writes: string[] = [];
  /** Called when a patch arrives, and with its result. */
  beforePatch = (_name: string): void => {};
  afterPatch = (_object: ApiObject): void => {};

  #tokens = 0;
  issueToken = (spec) => ({ spec, status: { token: `token-${++this.#tokens}` } });

  constructor() {
    this.#api.handlers
      .set('serviceaccounts/token', ({ spec }) => this.issueToken(spec))
      .set('subjectaccessreviews', ({ spec }) => ({ spec, status: { allowed: this.trusted.has(spec.user) } }))
      .set('tokenreviews', ({ spec }) => {
        const username = /^token-of-(.+)$/.exec(spec.token)?.[1];
        return {
          spec,
          status: {
            authenticated: username !== undefined && !this.revokedUsers.has(username),
            user: { username },
          },
        };
      });
  }

  resource<T extends ApiObject>(ref: ResourceRef<T>): ResourceClient<T> {
    return this.#client.resource(ref);
  }

  /** Creates or replaces an object directly, as another client would. */
  put<T extends ApiObject>(resource: string, object: NewObject<T>): T {
    return this.#api.put(this.#api.refOf(resource), object);
  }

  get<T extends ApiObject>(resource: string, name: string, namespace?: string): T | undefined {
    return this.#api.find(this.#api.refOf(resource), keyOf({ metadata: { name, namespace } }));
  }

  /** Returns the objects in the order of their creation. */
  list<T extends ApiObject>(resource: string): readonly T[] {
    return [...this.#api.historyOf(this.#api.refOf(resource)).objects.values()];
  }

  /** Removes an object. With a grace period, a bound pod is only marked, even if it has finished. */
  delete(resource: string, name: string, namespace: string | undefined, graceSeconds: number): void {
    const object = this.get<Pod>(resource, name, namespace)!;
    if (graceSeconds === 0 || resource !== 'pods' || object.spec.nodeName === undefined)
      return this.#api.remove(this.#api.refOf(resource), keyOf(object));
    const mark = { deletionTimestamp: '2026-11-23T00:00:00Z', deletionGracePeriodSeconds: graceSeconds };
    this.put(resource, { ...object, metadata: { ...object.metadata, ...mark } });
  }

  /** Ends an outage. Watches then deliver the events that they held back. */
  up(): void {
    this.down = false;
    for (const deliver of this.#heldDeliveries.splice(0)) deliver();
  }

  #send<T>({ target, verb, key, subresource, isWrite }: Request, perform: () => T): T {
    const name = key.slice(key.indexOf('/') + 1);
    if (verb === 'patch') this.beforePatch(name);
    if (this.down && verb !== 'watch') throw new NetworkError('ECONNREFUSED', 'the API is down');
    const result = perform();
    if (isWrite)
      this.writes.push(`${verb.toUpperCase()}${subresource ? `(${subresource})` : ''} ${target}/${name}`);
    if (verb === 'patch') this.afterPatch(result);
    return result;
  }
}
