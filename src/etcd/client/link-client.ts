import { defineLimit } from '../../base/limits.ts';
import type { KeyValue, LeaseId, RangeResponse } from '../../mvcc/types.ts';
import type { Link, LinkEvents, Links } from '../../platform/links.ts';
import type { Address } from '../../platform/network.ts';
import type { EtcdClient, Event, MemberStatus, Watch, WatchEvents, WatchRequest } from './client.ts';
import { EtcdError, tooManyRequestsError } from '../errors.ts';
import type { CallMethod, ClientMessage, ServerMessage } from './link-protocol.ts';

/** The maximum number of calls in flight. Further calls are rejected. */
const callsMax = defineLimit('etcd.link-client-calls', 10_000, [32, 128]);

/**
 * An EtcdClient for a member at the other end of a link.
 *
 * `connect` is called once with the receiver of the link's events, and returns the link. When the link
 * breaks, calls in flight fail with `unavailable` because their outcome is unknown, watches end, and `closed`
 * resolves. The client does not reconnect.
 */
export class LinkEtcdClient implements EtcdClient {
  readonly #link: Link;
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>();
  readonly #watches = new Map<number, WatchEvents>();
  /** The parts of a large revision that have arrived, by watch. */
  readonly #parts = new Map<number, (readonly Event[])[]>();
  readonly #rangeParts = new Map<number, (readonly KeyValue[])[]>();
  readonly #closed = Promise.withResolvers<string>();
  #broken: string | undefined;
  #nextId = 1;

  constructor(connect: (events: LinkEvents) => Link) {
    this.#link = connect({
      message: (message) => this.#receive(message as ServerMessage),
      closed: (reason) => this.#close(reason),
    });
  }

  /** Resolves with the reason when the link has closed. */
  get closed(): Promise<string> {
    return this.#closed.promise;
  }

  range(request: Parameters<EtcdClient['range']>[0]): ReturnType<EtcdClient['range']> {
    return this.#call('range', request);
  }

  put(request: Parameters<EtcdClient['put']>[0]): ReturnType<EtcdClient['put']> {
    return this.#call('put', request);
  }

  deleteRange(request: Parameters<EtcdClient['deleteRange']>[0]): ReturnType<EtcdClient['deleteRange']> {
    return this.#call('deleteRange', request);
  }

  txn(request: Parameters<EtcdClient['txn']>[0]): ReturnType<EtcdClient['txn']> {
    return this.#call('txn', request);
  }

  compact(revision: number): ReturnType<EtcdClient['compact']> {
    return this.#call('compact', revision);
  }

  leaseGrant(ttlSeconds: number, id?: LeaseId): ReturnType<EtcdClient['leaseGrant']> {
    return id === undefined ? this.#call('leaseGrant', ttlSeconds) : this.#call('leaseGrant', ttlSeconds, id);
  }

  leaseRevoke(id: LeaseId): Promise<void> {
    return this.#call('leaseRevoke', id);
  }

  leaseKeepAlive(id: LeaseId): Promise<number> {
    return this.#call('leaseKeepAlive', id);
  }

  status(): Promise<MemberStatus> {
    return this.#call('status');
  }

  watch(request: WatchRequest, events: WatchEvents): Watch {
    const id = this.#nextId++;
    const broken = this.#broken;
    if (broken !== undefined) {
      let cancelled = false;
      queueMicrotask(() => {
        if (!cancelled) events.closed({ reason: broken });
      });
      const noop = (): void => {};
      return {
        pause: noop,
        resume: noop,
        requestProgress: noop,
        cancel: () => void (cancelled = true),
      };
    }
    this.#watches.set(id, events);
    this.#send({ type: 'watch', id, request });
    const sendControl = (type: 'watch-pause' | 'watch-resume' | 'watch-progress'): void => {
      if (this.#watches.has(id)) this.#send({ type, id });
    };
    return {
      pause: () => sendControl('watch-pause'),
      resume: () => sendControl('watch-resume'),
      requestProgress: () => sendControl('watch-progress'),
      cancel: () => {
        this.#parts.delete(id);
        if (this.#watches.delete(id)) this.#send({ type: 'watch-cancel', id });
      },
    };
  }

  /** Closes the link. Idempotent. */
  close(): void {
    this.#link.close();
  }

  #call<T>(method: CallMethod, ...args: readonly unknown[]): Promise<T> {
    if (this.#broken !== undefined) return Promise.reject(new EtcdError('unavailable', this.#broken));
    if (this.#calls.size >= callsMax.value) {
      return Promise.reject(tooManyRequestsError());
    }
    const id = this.#nextId++;
    const result = Promise.withResolvers<unknown>();
    this.#calls.set(id, result);
    this.#send({ type: 'call', id, method, arguments: args });
    return result.promise as Promise<T>;
  }

  #send(message: ClientMessage): void {
    this.#link.send(message);
  }

  #receive(message: ServerMessage): void {
    switch (message.type) {
      case 'range-part': {
        this.#rangeParts.getOrInsert(message.id, []).push(message.kvs);
        this.#send({ type: 'range-next', id: message.id });
        return;
      }
      case 'result':
        this.#take(message.id)?.resolve(this.#withRangeParts(message.id, message.value));
        return;
      case 'error':
        this.#take(message.id)?.reject(new EtcdError(message.code, message.message));
        return;
      case 'watch-created':
        this.#watches.get(message.id)?.created(message.revision);
        return;
      case 'watch-part':
      case 'watch-discard':
      case 'watch-events':
        this.#receiveEvents(message);
        return;
      case 'watch-progress':
        this.#watches.get(message.id)?.progress(message.revision);
        return;
      case 'watch-closed': {
        const watch = this.#watches.get(message.id);
        this.#watches.delete(message.id);
        this.#parts.delete(message.id);
        const { compactRevision, reason } = message;
        watch?.closed(compactRevision === undefined ? { reason } : { compactRevision, reason });
        return;
      }
    }
  }

  #receiveEvents(message: ServerMessage & { type: 'watch-part' | 'watch-discard' | 'watch-events' }): void {
    const watch = this.#watches.get(message.id);
    if (watch === undefined) return;
    const parts = this.#parts.get(message.id);
    if (message.type === 'watch-part') {
      if (parts === undefined) this.#parts.set(message.id, [message.events]);
      else parts.push(message.events);
      return;
    }
    this.#parts.delete(message.id);
    if (message.type === 'watch-discard') return;
    watch.events(parts === undefined ? message.events : [...parts, message.events].flat(), message.revision);
  }

  #take(id: number): PromiseWithResolvers<unknown> | undefined {
    const call = this.#calls.get(id);
    this.#calls.delete(id);
    return call;
  }

  /** Prepends the kvs that arrived before a result, if there are any. */
  #withRangeParts(id: number, result: unknown): unknown {
    const parts = this.#rangeParts.get(id);
    if (parts === undefined) return result;
    this.#rangeParts.delete(id);
    const response = result as RangeResponse;
    return { ...response, kvs: [...parts, response.kvs].flat() };
  }

  #close(reason: string): void {
    this.#broken = `etcd client: link to member closed: ${reason}`;
    const calls = [...this.#calls.values()];
    const watches = [...this.#watches.values()];
    this.#calls.clear();
    this.#rangeParts.clear();
    this.#watches.clear();
    this.#parts.clear();
    for (const call of calls) call.reject(new EtcdError('unavailable', this.#broken));
    for (const watch of watches) watch.closed({ reason: this.#broken });
    this.#closed.resolve(reason);
  }
}

/** Connects to a member that serves `address` with `serveEtcdLink`. @throws NetworkError */
export async function connectEtcd(links: Links, address: Address): Promise<LinkEtcdClient> {
  let receiver: LinkEvents | undefined;
  const link = await links.connect(address, {
    message: (message) => receiver?.message(message),
    closed: (reason) => receiver?.closed(reason),
  });
  return new LinkEtcdClient((events) => {
    receiver = events;
    return link;
  });
}
