import type { HttpResponse, HttpServerRequest } from './http.ts';
import type { ByteStream, StreamEvents } from './streams.ts';

type Upgrade = (stream: ByteStream) => StreamEvents;

/** Ends the streamed responses and upgraded connections of a credential. A subclass detects its revocation. */
export abstract class StreamGate<C> {
  /** Calls `close` once `credential` is revoked, which may be at once. Returns a function that cancels this. */
  abstract track(credential: C, close: () => void): () => void;

  /** Returns a response whose streamed body or upgraded connection ends when `credential` is revoked. */
  guardResponse(credential: C, request: HttpServerRequest, response: HttpResponse): HttpResponse {
    const { body, upgrade } = response;
    if (upgrade !== undefined) return { ...response, upgrade: this.guardUpgrade(credential, upgrade) };
    if (body instanceof Uint8Array) return response;
    return { ...response, body: this.guardBody(credential, body, () => request.transfer?.().abort()) };
  }

  guardUpgrade(credential: C, upgrade: Upgrade): Upgrade {
    return (stream) => {
      const events = upgrade(stream);
      const release = this.track(credential, () => stream.destroy());
      return {
        data: (bytes) => events.data(bytes),
        drained: () => events.drained(),
        ended: () => events.ended(),
        closed(error) {
          release();
          events.closed(error);
        },
      };
    };
  }

  /** `abort` breaks the connection that carries the body. */
  guardBody(credential: C, body: AsyncIterable<Uint8Array>, abort: () => void): AsyncIterable<Uint8Array> {
    // Not a generator: `return` must reach the body while `next` is pending.
    const iterate = (): AsyncIterator<Uint8Array> => {
      const chunks = body[Symbol.asyncIterator]();
      let ending: Promise<IteratorResult<Uint8Array>> | undefined;
      const end = () => (ending ??= chunks.return?.() ?? Promise.resolve({ done: true, value: undefined }));
      const release = this.track(credential, () => {
        abort();
        void end();
      });
      const releaseIfDone = ({ done }: IteratorResult<Uint8Array>): void => {
        if (done === true) release();
      };
      return {
        next() {
          const step = ending ?? chunks.next();
          step.then(releaseIfDone, release);
          return step;
        },
        return() {
          release();
          return end();
        },
      };
    };
    return { [Symbol.asyncIterator]: iterate };
  }
}
