import type { Fields } from './wire.ts';

/**
 * One step of a sequence. Steps are plain data and the same for both servers, so they can be printed, stored
 * and replayed.
 *
 * In a request, `{ ref: 'name', plus: n }` stands for a value that each server chose itself: one that `bind`
 * took from an earlier response, or `revision`, the highest revision seen so far. `least` sets a lower bound.
 */
export type Step =
  | UnaryStep
  /** Waits for a call that was started with `background`. */
  | { readonly join: string }
  | { readonly open: string; readonly method: string; readonly as?: string; readonly metadata?: Metadata }
  /**
   * Sends a request on a stream. A server-streaming call is opened, sent its one request, and half-closed.
   */
  | { readonly send: string; readonly request: Fields; readonly raw?: string }
  | { readonly halfClose: string }
  | { readonly cancel: string }
  /** Compares the messages of all streams so far, once both servers have been quiet for `quietMillis`. */
  | { readonly settle: true; readonly quietMillis?: number }
  | HttpStep
  | { readonly sleepMillis: number }
  /** Kills both servers and restarts them with their data. */
  | { readonly restart: 'SIGTERM' | 'SIGKILL' };

export type Metadata = Readonly<Record<string, string>>;

export interface UnaryStep {
  /**
   * A method such as `KV.Put`. A path that starts with `/` is called literally, with `raw` as its request.
   */
  readonly call: string;
  readonly request?: Fields;
  /**
   * Bytes to append to the encoded request, or to send instead of it, such as unknown fields or corrupt data.
   */
  readonly raw?: string;
  /** The user whose token is sent. The token comes from an earlier `Auth.Authenticate` step with `login`. */
  readonly as?: string;
  readonly login?: string;
  readonly metadata?: Metadata;
  readonly timeoutMillis?: number;
  readonly background?: string;
  /** Binds names to paths in the response, such as `{ lease: 'ID', first: 'members.0.ID' }`. */
  readonly bind?: Readonly<Record<string, string>>;
}

export interface HttpStep {
  readonly http: 'GET' | 'POST' | 'PUT' | 'DELETE' | 'OPTIONS';
  readonly path: string;
  /** A string to send literally, or data to send as JSON. */
  readonly body?: unknown;
  readonly as?: string;
  readonly headers?: Metadata;
  /** The number of lines of a streamed response to read before closing the connection. */
  readonly lines?: number;
}
