import { serviceUnavailable } from '../api/meta/errors.ts';
import { stalledHeader } from '../api/meta/store-members.ts';
import type { Clock, Timer } from '../platform/clock.ts';
import type { HttpServerRequest } from '../platform/http.ts';

/** The time in which rejections are sent before connections close, and in which the server leaves its Service. */
const disconnectMillis = 1000;

/**
 * Moves clients away from an API server whose store member is stalled. Its caches no longer change, and a client
 * keeps its connection after an error, even if the server is no longer an endpoint. Diagnostic paths keep working.
 */
export class StallGate {
  readonly #clock: Clock;
  readonly #disconnectClients: () => void;
  #isStalled = false;
  #disconnect: Timer | undefined;

  constructor(clock: Clock, disconnectClients: () => void) {
    this.#clock = clock;
    this.#disconnectClients = disconnectClients;
  }

  set(isStalled: boolean): void {
    this.#isStalled = isStalled;
    if (isStalled) this.#scheduleDisconnect();
  }

  /** Marks the response `headers` of a stalled server. @throws ApiError if it must not serve the request */
  check(request: HttpServerRequest, isResource: boolean, headers: Record<string, string>): void {
    if (!this.#isStalled) return;
    headers[stalledHeader] = 'true';
    if (!isResource) return;
    // Only the server's own components accept values, and they have no connection.
    if (request.acceptsValues !== true) this.#scheduleDisconnect();
    throw serviceUnavailable("this server's store member is stalled by its disk: use another server");
  }

  #scheduleDisconnect(): void {
    if (this.#disconnect !== undefined) return;
    this.#disconnect = this.#clock.setTimer(disconnectMillis, () => {
      this.#disconnect = undefined;
      if (this.#isStalled) this.#disconnectClients();
    });
  }
}
