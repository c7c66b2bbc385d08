import { Connection } from './connection.ts';
import { put, putRequest } from './requests.ts';

export const valueBytes = 256;
export const keyCount = 10_000;

/** A value of 256 distinct bytes, so that compression cannot shrink it. */
export const value: Uint8Array = Uint8Array.from({ length: valueBytes }, (_, i) => (i * 167 + 13) & 0xff);

/** Returns key `i` under a prefix, padded to 8 digits so that all keys have the same length. */
export function keyOf(prefix: string, i: number): string {
  return `${prefix}${String(i).padStart(8, '0')}`;
}

/** Encodes one put request for each of `count` keys under `prefix`. The requests can be sent repeatedly. */
export function putRequests(prefix: string, count = keyCount): readonly Buffer[] {
  return Array.from({ length: count }, (_, i) => putRequest(keyOf(prefix, i), value));
}

export interface LoadFigures {
  readonly done: number;
  readonly seconds: number;
}

export interface PutLoadOptions {
  readonly port: number;
  readonly requests: readonly Buffer[];
  readonly connections: number;
  readonly inFlight: number;
  /** The load stops at whichever of these two limits it reaches first. */
  readonly seconds?: number;
  readonly count?: number;
}

/**
 * Keeps `connections` × `inFlight` puts in flight, cycling through the requests. h2load cannot do this,
 * because it sends only one body. Throws if a response is not OK.
 */
export async function putLoad(options: PutLoadOptions): Promise<LoadFigures> {
  const { port, requests, inFlight, seconds = Number.POSITIVE_INFINITY } = options;
  const { count = Number.POSITIVE_INFINITY } = options;
  const connections: Connection[] = [];
  for (let i = 0; i < options.connections; i++) connections.push(await Connection.open(port));
  let started = 0;
  let done = 0;
  const startedAt = performance.now();
  const endsAt = startedAt + seconds * 1000;
  try {
    await new Promise<void>((resolve, reject) => {
      const next = (connection: Connection): void => {
        if (started >= count || performance.now() >= endsAt) {
          if (done === started) resolve();
          return;
        }
        connection.call(put, requests[started++ % requests.length]!, {
          onMessage: () => {},
          onEnd: (status, message) => {
            if (status !== 0) reject(new Error(`put: grpc-status ${status}: ${message}`));
            done++;
            next(connection);
          },
        });
      };
      for (let i = 0; i < inFlight; i++) for (const connection of connections) next(connection);
    });
  } finally {
    for (const connection of connections) connection.close();
  }
  return { done, seconds: (performance.now() - startedAt) / 1000 };
}
