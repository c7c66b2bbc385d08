import { Connection } from './connection.ts';
import { putLoad, putRequests } from './put-load.ts';
import { watch, watchFigures, watchPrefixRequest } from './requests.ts';

export interface WatchLoadOptions {
  readonly port: number;
  readonly prefix: string;
  readonly streams: number;
  readonly watchersPerStream: number;
  readonly puts: number;
  /** Total number of puts in flight, spread over 8 connections. */
  readonly putsInFlight: number;
}

export interface WatchLoadFigures {
  readonly events: number;
  /** Time from the first put until every watcher has received the last event. */
  readonly seconds: number;
}

const keys = 1_000;
const waitMillisMax = 60_000;

/**
 * Runs many watchers on one prefix while writing to it as fast as possible. Throws unless every event
 * arrives.
 */
export async function watchLoad(options: WatchLoadOptions): Promise<WatchLoadFigures> {
  const { port, prefix, streams, watchersPerStream, puts } = options;
  const watchers = streams * watchersPerStream;
  const expected = watchers * puts;
  const connections: Connection[] = [];
  let created = 0;
  let events = 0;
  let onCreated = (): void => {};
  let onAll = (): void => {};
  const allCreated = new Promise<void>((resolve) => (onCreated = resolve));
  const all = new Promise<void>((resolve) => (onAll = resolve));
  try {
    const ended = new Promise<never>((_, reject) => {
      const onTimeout = (): void =>
        reject(new Error(`received ${events} of ${expected} events after one minute`));
      setTimeout(onTimeout, waitMillisMax).unref();
      const openWatches = async (): Promise<void> => {
        for (let i = 0; i < streams; i++) {
          const connection = await Connection.open(port);
          connections.push(connection);
          const call = {
            onMessage: (bytes: Buffer, start: number, end: number): void => {
              const figures = watchFigures(bytes, start, end);
              if (figures.created && ++created === watchers) onCreated();
              events += figures.events;
              if (events === expected) onAll();
            },
            onEnd: (status: number, message: string): void =>
              reject(new Error(`watch: grpc-status ${status}: ${message}`)),
          };
          const stream = connection.call(watch, watchPrefixRequest(prefix), call, false);
          for (let j = 1; j < watchersPerStream; j++) {
            connection.sendMore(stream, watchPrefixRequest(prefix));
          }
        }
      };
      openWatches().catch(reject);
    });
    ended.catch(() => {});
    await Promise.race([allCreated, ended]);
    const startedAt = performance.now();
    const requests = putRequests(prefix, keys);
    const load = putLoad({
      port,
      requests,
      connections: 8,
      inFlight: options.putsInFlight / 8,
      count: puts,
    });
    await Promise.race([Promise.all([load, all]), ended]);
    return { events, seconds: (performance.now() - startedAt) / 1000 };
  } finally {
    for (const connection of connections) connection.close();
  }
}
