import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

import type { ResponseTransfer } from '../../http.ts';
import { breakSocket } from '../net/socket-stream.ts';

/** The callbacks of each connection's unfinished responses. They share a listener, because clients may pipeline. */
const unfinished = new WeakMap<Socket, Set<() => void>>();

/** Returns the transfer of an HTTP/1.1 response. */
export function transferOf(socket: Socket, response: ServerResponse): ResponseTransfer {
  return {
    abort: () => breakSocket(socket),
    whenEnded(ended) {
      if (socket.destroyed || response.destroyed) return ended();
      // A response that is upgraded, or that waits behind another, gets no event when its connection closes.
      const callbacks = callbacksOf(socket).add(ended);
      response.once('close', () => {
        if (callbacks.delete(ended)) ended();
      });
    },
  };
}

function callbacksOf(socket: Socket): Set<() => void> {
  const known = unfinished.get(socket);
  if (known !== undefined) return known;
  const callbacks = new Set<() => void>();
  unfinished.set(socket, callbacks);
  socket.once('close', () => {
    for (const ended of callbacks) ended();
    callbacks.clear();
  });
  return callbacks;
}
