import type { Event, KeyValue, Revision } from '../../mvcc/types.ts';
import type { WatchRequest } from './client.ts';
import type { GrpcCode } from '../errors.ts';

/**
 * The protocol for etcd calls over a message link, between an API server and a member on another thread or
 * host. A call is one `call` message and one `result` or `error`. A watch is one `watch` message followed by
 * events.
 */
export type ClientMessage =
  | {
      readonly type: 'call';
      readonly id: number;
      readonly method: CallMethod;
      readonly arguments: readonly unknown[];
    }
  | { readonly type: 'watch'; readonly id: number; readonly request: WatchRequest }
  /** Asks for what follows a `range-part`. */
  | { readonly type: 'range-next'; readonly id: number }
  | { readonly type: 'watch-progress'; readonly id: number }
  | { readonly type: 'watch-pause'; readonly id: number }
  | { readonly type: 'watch-resume'; readonly id: number }
  | { readonly type: 'watch-cancel'; readonly id: number };

export type ServerMessage =
  | { readonly type: 'result'; readonly id: number; readonly value: unknown }
  /** Some of the kvs of a large range. Its `result` has the remaining ones. */
  | { readonly type: 'range-part'; readonly id: number; readonly kvs: readonly KeyValue[] }
  | { readonly type: 'error'; readonly id: number; readonly code: GrpcCode; readonly message: string }
  | { readonly type: 'watch-created'; readonly id: number; readonly revision: Revision }
  | {
      readonly type: 'watch-events';
      readonly id: number;
      readonly events: readonly Event[];
      readonly revision: Revision;
    }
  | { readonly type: 'watch-part'; readonly id: number; readonly events: readonly Event[] }
  | { readonly type: 'watch-discard'; readonly id: number }
  | { readonly type: 'watch-progress'; readonly id: number; readonly revision: Revision }
  | {
      readonly type: 'watch-closed';
      readonly id: number;
      readonly compactRevision?: Revision;
      readonly reason: string;
    };

export const callMethods = [
  'range',
  'put',
  'deleteRange',
  'txn',
  'compact',
  'leaseGrant',
  'leaseRevoke',
  'leaseKeepAlive',
  'status',
] as const;

export type CallMethod = (typeof callMethods)[number];
