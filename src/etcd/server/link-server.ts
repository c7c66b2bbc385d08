import { defineLimit } from '../../base/limits.ts';
import type { Metrics } from '../../base/metrics.ts';
import { grpcCode } from '../../grpc/status.ts';
import type { RangeResponse } from '../../mvcc/types.ts';
import { noContainment } from '../../platform/containment.ts';
import type { Link, LinkEvents } from '../../platform/links.ts';
import type { EtcdClient, Event, Watch } from '../client/client.ts';
import { EtcdError, grpcCodes } from '../errors.ts';
import {
  callMethods,
  type CallMethod,
  type ClientMessage,
  type ServerMessage,
} from '../client/link-protocol.ts';
import { CallCounters } from './call-counters.ts';

/** The metric labels of the gRPC method that each call corresponds to. */
const callLabels: Readonly<Record<CallMethod, readonly string[]>> = {
  range: ['Range', 'etcdserverpb.KV', 'unary'],
  put: ['Put', 'etcdserverpb.KV', 'unary'],
  deleteRange: ['DeleteRange', 'etcdserverpb.KV', 'unary'],
  txn: ['Txn', 'etcdserverpb.KV', 'unary'],
  compact: ['Compact', 'etcdserverpb.KV', 'unary'],
  leaseGrant: ['LeaseGrant', 'etcdserverpb.Lease', 'unary'],
  leaseRevoke: ['LeaseRevoke', 'etcdserverpb.Lease', 'unary'],
  leaseKeepAlive: ['LeaseKeepAlive', 'etcdserverpb.Lease', 'bidi_stream'],
  status: ['Status', 'etcdserverpb.Maintenance', 'unary'],
};
const watchLabels = ['Watch', 'etcdserverpb.Watch', 'bidi_stream'];

/** The limits on one message of a range's response. */
const partKvsMax = defineLimit('etcd.response-part-keys', 2000, [1, 8]);
const partBytesMax = defineLimit('etcd.response-part-bytes', 4 * 1024 * 1024, [1, 4096]);

function toPlainEvent({ type, kv, prevKv }: Event): Event {
  return prevKv === undefined ? { type, kv } : { type, kv, prevKv };
}

/**
 * Serves `client` to the other end of `link`. The caller must pass the link's events to the returned
 * receiver. Calls are counted in `metrics` like those over gRPC, and each watch counts as a stream.
 */
export function serveEtcdLink(
  client: EtcdClient,
  link: Link,
  containment = noContainment,
  metrics?: Metrics,
): LinkEvents {
  const watches = new Map<number, Watch>();
  const send = (message: ServerMessage): void => link.send(message);
  const counters = metrics?.group(CallCounters);
  const callCounters = new Map(callMethods.map((method) => [method, counters?.of(callLabels[method])]));
  const watchCounters = counters?.of(watchLabels);
  const forgetWatch = (id: number): void => {
    if (watches.delete(id)) watchCounters?.handled(grpcCode.ok);
  };

  /** How to continue each range whose client has not asked for the next part yet. */
  const unsentRanges = new Map<number, () => void>();

  /** Sends a range in parts, each when the client asks, because copying all to its thread would block this one. */
  function sendRange(id: number, response: RangeResponse, from: number): void {
    const { kvs } = response;
    let to = from;
    for (let bytes = 0; to < kvs.length && to - from < partKvsMax.value && bytes < partBytesMax.value; to++)
      bytes += kvs[to]!.key.length + kvs[to]!.value.length;
    if (to === kvs.length) {
      send({ type: 'result', id, value: from === 0 ? response : { ...response, kvs: kvs.slice(from) } });
      return;
    }
    unsentRanges.set(id, () => sendRange(id, response, to));
    send({ type: 'range-part', id, kvs: kvs.slice(from, to) });
  }

  async function call(id: number, method: CallMethod, args: readonly unknown[]): Promise<void> {
    const run = client[method].bind(client) as (...rest: readonly unknown[]) => Promise<unknown>;
    const counted = callCounters.get(method);
    counted?.started.add();
    try {
      const value = (await run(...args)) ?? null;
      if (method === 'range') sendRange(id, value as RangeResponse, 0);
      else send({ type: 'result', id, value });
      counted?.handled(grpcCode.ok);
    } catch (error) {
      counted?.handled(error instanceof EtcdError ? grpcCodes.indexOf(error.code) : grpcCode.unknown);
      if (error instanceof EtcdError)
        return send({ type: 'error', id, code: error.code, message: error.message });
      containment.contain('request', error, { method });
      send({ type: 'error', id, code: 'unknown', message: "internal error: see the server's log" });
    }
  }

  return {
    message(raw) {
      const message = raw as ClientMessage;
      switch (message.type) {
        case 'call':
          if (callMethods.includes(message.method)) void call(message.id, message.method, message.arguments);
          return;
        case 'range-next': {
          const sendNext = unsentRanges.get(message.id);
          unsentRanges.delete(message.id);
          sendNext?.();
          return;
        }
        case 'watch': {
          const { id } = message;
          watchCounters?.started.add();
          let hasParts = false;
          watches.set(
            id,
            client.watch(message.request, {
              created: (revision) => send({ type: 'watch-created', id, revision }),
              // The store's events have getters, which would be lost in serialization.
              events: (events, revision) => {
                hasParts = false;
                send({ type: 'watch-events', id, events: events.map(toPlainEvent), revision });
              },
              parts: {
                add: (events) => {
                  hasParts = true;
                  send({ type: 'watch-part', id, events: events.map(toPlainEvent) });
                },
                discard: () => {
                  if (hasParts) send({ type: 'watch-discard', id });
                  hasParts = false;
                },
              },
              progress: (revision) => send({ type: 'watch-progress', id, revision }),
              closed: (end) => {
                forgetWatch(id);
                send({ type: 'watch-closed', id, ...end });
              },
            }),
          );
          return;
        }
        case 'watch-progress':
          watches.get(message.id)?.requestProgress();
          return;
        case 'watch-pause':
          watches.get(message.id)?.pause();
          return;
        case 'watch-resume':
          watches.get(message.id)?.resume();
          return;
        case 'watch-cancel':
          watches.get(message.id)?.cancel();
          forgetWatch(message.id);
          return;
      }
    },
    closed() {
      for (const [id, watch] of watches) {
        watch.cancel();
        forgetWatch(id);
      }
    },
  };
}
