import { listOf, mapOf } from '../../../src/api/formats/json.ts';
import { ApiError, isApiError } from '../../../src/api/meta/status.ts';
import type { ApiList, ApiObject } from '../../../src/api/types/meta.ts';
import { keyOf } from '../../../src/client/informer.ts';
import type { ApiRequest, SenderKnowledge } from '../../cluster/api-request.ts';
import type { ObservationBus } from '../../cluster/observations.ts';
import type { World } from '../../engine/world.ts';
import type { ApiModel } from './api/api-model.ts';
import type { Change } from './api/object-history.ts';
import type { Calls } from './calls.ts';
import type { Call, Instance } from './instance.ts';

export interface ObservedRun {
  readonly world: World;
  readonly api: ApiModel;
  readonly calls: Calls;
  readonly bus: ObservationBus;
}

/** A call, with the revisions of its sender's informers at that time. */
interface Sent {
  readonly call: Call;
  readonly revisions: readonly number[];
}

/** Reports the calls and changes of a run to its checkers, in the form that they have in a cluster. */
export class Requests {
  /** The component's user, for calls whose resource is not in `users`. */
  user = 'system:component';
  /** By a controller's own copy of a ResourceRef, the user of that controller. */
  readonly users = new WeakMap<object, string>();
  /** The commands that are being served, each with the index of its host. */
  readonly commands = new Set<{ readonly hostIndex: number }>();
  readonly #run: ObservedRun;
  /** For each call, the calls whose responses led to it, and then the call itself. */
  readonly #chains = new Map<Call, readonly Sent[]>();
  readonly #requests = new Map<Call, ApiRequest>();
  /** The chains of the calls that have ended at an instance's latest instant. */
  readonly #ended = new Map<Instance, { readonly atMillis: number; readonly chain: readonly Sent[] }>();

  constructor(run: ObservedRun) {
    this.#run = run;
    run.calls.onSend.add((call) => this.#sent(call));
    run.calls.onOutcome.add((call) => this.#returned(call));
    run.api.listeners.add((change) => change.resource !== 'events' && this.#changed(change));
  }

  /** A call that is sent at the instant at which others end may continue their reconciles. */
  #continued(instance: Instance): readonly Sent[] {
    const ended = this.#ended.get(instance);
    return ended?.atMillis === this.#run.world.now ? ended.chain : [];
  }

  #sent(call: Call): void {
    const { instance, ref, verb, key, subresource, body } = call;
    const revisions = instance.seen.informers.map(({ revision }) => revision());
    const chain = [...this.#continued(instance), { call, revisions }];
    this.#chains.set(call, chain);
    if (ref === undefined || !call.isWrite) return;
    this.#requests.set(call, {
      ...this.#requestOf(verb, ref.resource, key),
      ...(verb === 'delete' && { deletion: { ...(body as object), preconditions: body as object } }),
      subresource,
      user: this.users.get(ref) ?? this.user,
      host: instance.host.name,
      sentAtWallMillis: instance.host.clock.wallMillis(),
      decidedAfterMillis: Math.min(...chain.map((one) => one.call.sentAtMillis)),
      knowledge: knowledgeOf(call, chain),
    });
  }

  #returned(call: Call): void {
    const { instance, ref, verb: method, target, key, subresource = '' } = call;
    const { atMillis, error } = call.outcome!;
    const chain = [...new Set([...this.#continued(instance), ...this.#chains.get(call)!])];
    this.#ended.set(instance, { atMillis, chain });
    this.#chains.delete(call);
    const status = error === undefined ? 200 : error instanceof ApiError ? error.status.code : undefined;
    const request = this.#requests.get(call);
    if (request !== undefined) request.outcome = { atMillis, status };
    if (target === 'volumeattachments' && method === 'create')
      this.#run.bus.state.failedWrites.attachmentEnded(call.body, status, atMillis);
    const user = (ref && this.users.get(ref)) ?? this.user;
    const commands = [...this.commands].filter(({ hostIndex }) => hostIndex === instance.host.index).length;
    const sender = { user, host: instance.host.name, commands };
    // Calls to a dependency differ in their options too, such as a count and a list of the same range.
    const options = Object.keys(mapOf(listOf(call.body)[0]));
    const path =
      ref?.namespaced && key.includes('/')
        ? `/namespaces/${key.replace('/', `/${target}/`)}`
        : `/${target}/${key}`;
    this.#run.bus.emit({
      type: 'request-ended',
      ...sender,
      method,
      path: `${path}/${subresource}?${options}`,
      status,
    });
  }

  #changed({ resource, key, revision, before, after, object }: Change): void {
    const { calls, bus } = this.#run;
    const isDeletion =
      after === undefined
        ? !before!.metadata.finalizers?.length
        : after.metadata.deletionTimestamp !== before?.metadata.deletionTimestamp;
    const verb = before === undefined ? 'create' : isDeletion ? 'delete' : 'update';
    // Steps and stand-ins count as the administrator.
    const request =
      (calls.current && this.#requests.get(calls.current)) ?? this.#requestOf(verb, resource, key);
    const change = before === undefined ? 'ADDED' : after === undefined ? 'DELETED' : 'MODIFIED';
    bus.emit({ type: 'object-changed', change, object, request, revision });
  }

  #requestOf(verb: string, resource: string, key: string): ApiRequest {
    const { world, api } = this.#run;
    const [name, namespace] = key.split('/').toReversed();
    return {
      verb: verb as ApiRequest['verb'],
      resource,
      subresource: undefined,
      namespace,
      name,
      user: 'kubernetes-admin',
      host: 'admin',
      sentAtMillis: world.now,
      sentAtWallMillis: api.wallMillis(),
      decidedAfterMillis: world.now,
      clockDriftMillis: 0,
      clockErrorMillis: 0,
    };
  }
}

function knowledgeOf(
  { instance: { seen, calls }, sentAtMillis }: Call,
  chain: readonly Sent[],
): SenderKnowledge {
  return {
    cached(resource) {
      // The informers of a leadership term replace those with the same selection.
      const indexes = new Map<string, number>();
      for (const [i, { ref, selection }] of seen.informers.entries())
        if (ref.resource === resource && chain.at(-1)!.revisions[i])
          indexes.set(JSON.stringify(selection), i);
      return chain.flatMap(({ revisions }) => [...indexes.values()].flatMap((i) => revisions[i] || []));
    },
    hasListed(resource) {
      const started = seen.informers.slice(0, chain.at(-1)!.revisions.length);
      const newest = started.findLastIndex(({ ref }) => ref.resource === resource);
      return chain.every(({ revisions }) => (revisions[newest] ?? 0) > 0);
    },
    respondedAtMillis: (resource) =>
      calls.reduce((last, { target, verb, outcome }) => {
        const isKnown =
          target === resource && verb !== 'watch' && outcome && outcome.atMillis <= sentAtMillis;
        return isKnown ? Math.max(last, outcome.atMillis) : last;
      }, -1),
    reads: (resource, key) =>
      chain.flatMap(({ call }) => {
        const { result, error } = call.outcome ?? {};
        const isMatch = key === undefined ? call.verb === 'list' : call.verb === 'get' && call.key === key;
        if (call.target !== resource || !isMatch) return [];
        if (result === undefined) return isApiError(error, 'NotFound') ? [[]] : [];
        return [key === undefined ? (result as ApiList<ApiObject>).items : [result as ApiObject]];
      }),
    received: (resource, object) => seen.history({ resource }, keyOf(object)),
  };
}
