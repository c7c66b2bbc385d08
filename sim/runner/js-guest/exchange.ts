import { NetworkError } from '../../../src/platform/errors.ts';
import type { GuestRequest, GuestResponse } from '../../cluster/guests/guest.ts';
import type { Lifecycle } from './lifecycle.ts';

export interface ExchangeEvents {
  response(head: Omit<GuestResponse, 'body'>): void;
  data(chunk: Uint8Array): void;
  end(): void;
  /** The error has the `code` of a Node.js socket error. */
  error(error: Error): void;
}

/** The simulated network carries whole requests, and nothing decompresses a response. */
const droppedHeaders = /^(accept-encoding|connection|content-length|host|transfer-encoding)$/;

/** Sends a request, and returns a function that cancels it. No event follows the cancellation. */
export function startExchange(life: Lifecycle, request: GuestRequest, events: ExchangeEvents): () => void {
  if (life.hasExited) return () => {};
  const cancellation = new AbortController();
  const { signal } = cancellation;
  const headers = Object.fromEntries(
    Object.entries(request.headers).filter(([name]) => !droppedHeaders.test(name)),
  );
  const emit = (run: () => void): void => {
    if (!signal.aborted) life.call(run);
  };
  const run = async (): Promise<void> => {
    try {
      const { body, ...head } = await life.environment.request({ ...request, headers, signal });
      emit(() => events.response(head));
      // The server may share a chunk among its clients, and the guest may modify it.
      for await (const chunk of body instanceof Uint8Array ? [body] : body)
        if (chunk.length > 0) emit(() => events.data(Buffer.from(chunk)));
      emit(events.end);
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      const { code, message } = error;
      emit(() => events.error(Object.assign(new Error(`${code}: ${message}`), { code })));
    } finally {
      life.keepAlive(cancellation, false);
    }
  };
  life.keepAlive(cancellation, true);
  void run();
  return () => {
    life.keepAlive(cancellation, false);
    cancellation.abort();
  };
}
