import { NetworkError } from '../errors.ts';
import type { HttpRequestOptions } from '../http.ts';
import type { Address } from '../network.ts';
import { addressText, connectError } from './system-errors.ts';

/** What a request has, whichever version of HTTP carries it. */

const responseHeadMillisDefault = 30_000;

export interface Patience {
  /** The answer's head is there: its body may take as long as it likes. */
  answered(): void;
  /** The request is over, whatever became of it. */
  ended(): void;
}

/** Calls `giveUp` when the head does not come in time, or the signal aborts. */
export function patienceWith(
  address: Address,
  { signal, timeoutMillis = responseHeadMillisDefault }: HttpRequestOptions,
  giveUp: (why: NetworkError) => void,
): Patience {
  const timer = setTimeout(() => {
    const message = `cannot talk to ${addressText(address)}: no answer within ${timeoutMillis} ms`;
    giveUp(new NetworkError('ETIMEDOUT', message));
  }, timeoutMillis);
  const abort = (): void => giveUp(abortedError(address));
  signal?.addEventListener('abort', abort, { once: true });
  return {
    answered: () => clearTimeout(timer),
    ended() {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
    },
  };
}

export function abortedError(address: Address): NetworkError {
  return new NetworkError('ABORTED', `the request to ${addressText(address)} was aborted`);
}

/** An answer's body in plain arrays: buffers' own `slice` differs from theirs. @throws NetworkError */
export async function* bodyOf(
  incoming: AsyncIterable<Buffer>,
  address: Address,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  try {
    for await (const { buffer, byteOffset, byteLength } of incoming)
      yield new Uint8Array(buffer, byteOffset, byteLength);
  } catch (error) {
    throw signal?.aborted === true ? abortedError(address) : connectError(error, address);
  }
}
