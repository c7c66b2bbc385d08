import type { Connection } from './connection.ts';
import { watch, watchFigures } from './requests.ts';

/** The bench client ignores the flow control of streams, so each stream sends less than its first window. */
const watchersPerStream = 1000;
const waitMillisMax = 180_000;

/** Watchers on one connection, with the number of confirmations and events that they have received. */
export class Watchers {
  created = 0;
  events = 0;
  readonly #connection: Connection;
  #stream = 0;
  #added = 0;
  #failure: Error | undefined;
  #wake = (): void => {};

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  add(request: Buffer): void {
    if (this.#added++ % watchersPerStream > 0) return this.#connection.sendMore(this.#stream, request);
    const call = {
      onMessage: (bytes: Buffer, start: number, end: number): void => {
        const { created, events } = watchFigures(bytes, start, end);
        if (created) this.created++;
        this.events += events;
        this.#wake();
      },
      onEnd: (status: number, message: string): void =>
        this.#fail(`watch: grpc-status ${status}: ${message}`),
    };
    this.#stream = this.#connection.call(watch, request, call, false);
  }

  /** Waits until all watchers are confirmed, and have received exactly `events` events in total. */
  async until(events: number): Promise<void> {
    const timer = setTimeout(() => this.#fail(`received ${this.events} of ${events} events`), waitMillisMax);
    while (this.#failure === undefined && (this.created < this.#added || this.events < events))
      await new Promise<void>((resolve) => (this.#wake = resolve));
    clearTimeout(timer);
    if (this.#failure !== undefined) throw this.#failure;
    if (this.events > events) throw new Error(`received ${this.events} events, expected ${events}`);
  }

  #fail(message: string): void {
    this.#failure ??= new Error(message);
    this.#wake();
  }
}
