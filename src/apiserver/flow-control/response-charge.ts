import type { Timer } from '../../platform/clock.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { ByteStream, StreamEvents } from '../../platform/streams.ts';
import type { User } from '../authentication/user.ts';
import type { ApiResponse, Sized } from '../requests/held-memory.ts';
import { responseOverheadBytes, type ResponseAccount } from './response-account.ts';
import type { ResponseBudget } from './response-budget.ts';

/** What the connection to a kubelet or a pod may buffer while the client does not read: a tunnel's window. */
const relayBufferBytes = 1024 * 1024;
/** That buffer is charged once a chunk has waited this long, so that many streams that are read cost little. */
const relayBlockedMillis = 250;

type Upgrade = (stream: ByteStream) => StreamEvents;

/**
 * Charges a response to its user until its transfer ends. Returns undefined if the budget rejects it, which
 * happens only to reads that the client can repeat. Otherwise returns a function that meters the sending. The
 * caller applies it to the final form of the response, because auditing may replace the body.
 */
export function chargeResponse(
  budget: ResponseBudget,
  user: User,
  request: HttpServerRequest,
  { body, upgrade, contents }: ApiResponse,
): ((response: HttpResponse) => HttpResponse) | undefined {
  const isWhole = body instanceof Uint8Array && upgrade === undefined;
  if (isWhole && body.length <= responseOverheadBytes) return unchanged;
  const transfer = request.transfer?.();
  if (transfer === undefined) return unchanged;
  const account = budget.open(user, transfer, () => contents?.discard?.());
  // The handler of a stream retains its request.
  account.hold(isWhole ? body.buffer : request.body);
  contents?.chargeTo(account);
  const isRelayed = !isWhole && contents === undefined;
  if (request.method === 'GET' && !isRelayed && !budget.admit(user, account)) {
    account.close();
    return undefined;
  }
  transfer.whenEnded(() => account.close());
  const unsent = new UnsentBytes(account, isRelayed);
  return (response) => {
    if (response.upgrade !== undefined)
      return { ...response, upgrade: meterUpgrade(response.upgrade, unsent) };
    if (!(response.body instanceof Uint8Array))
      return { ...response, body: meterBody(response.body, unsent) };
    account.hold(response.body.buffer);
    return response;
  };
}

function unchanged(response: HttpResponse): HttpResponse {
  return response;
}

/** The bytes that a connection has been given and has not sent yet. */
class UnsentBytes {
  readonly #account: ResponseAccount;
  readonly #isRelayed: boolean;
  readonly #held: Sized[] = [];
  #blocked: Timer | undefined;

  constructor(account: ResponseAccount, isRelayed: boolean) {
    this.#account = account;
    this.#isRelayed = isRelayed;
  }

  add(bytes: Uint8Array): void {
    if (this.#isRelayed) {
      this.#blocked ??= this.#account.clock.setTimer(relayBlockedMillis, () =>
        this.#hold({ byteLength: relayBufferBytes }),
      );
    }
    // The overhead covers one small chunk, so most watch events need no accounting.
    if (bytes.length > responseOverheadBytes / 2) this.#hold(bytes.buffer);
  }

  sent(): void {
    this.#blocked?.cancel();
    this.#blocked = undefined;
    while (this.#held.length > 0) this.#account.release(this.#held.pop()!);
    this.#account.progressed();
  }

  #hold(item: Sized): void {
    this.#held.push(item);
    this.#account.hold(item);
  }
}

/** A connection requests the next chunk once it has sent the previous one. */
function meterBody(body: AsyncIterable<Uint8Array>, unsent: UnsentBytes): AsyncIterable<Uint8Array> {
  const chunks = body[Symbol.asyncIterator]();
  // Not a generator: `return` must reach the body while `next` is pending.
  const iterator: AsyncIterator<Uint8Array> = {
    async next() {
      unsent.sent();
      const step = await chunks.next();
      if (step.done !== true) unsent.add(step.value);
      return step;
    },
    return: () => chunks.return?.() ?? Promise.resolve({ done: true, value: undefined }),
  };
  return { [Symbol.asyncIterator]: () => iterator };
}

function meterUpgrade(upgrade: Upgrade, unsent: UnsentBytes): Upgrade {
  return (stream) => {
    const events = upgrade({
      remoteHost: stream.remoteHost,
      identity: stream.identity,
      get isWrittenOut() {
        return stream.isWrittenOut;
      },
      write(bytes) {
        const isFree = stream.write(bytes);
        if (!isFree) unsent.add(bytes);
        return isFree;
      },
      end: () => stream.end(),
      pause: () => stream.pause(),
      resume: () => stream.resume(),
      destroy: () => stream.destroy(),
    });
    return {
      data: (bytes) => events.data(bytes),
      drained() {
        unsent.sent();
        events.drained();
      },
      ended: () => events.ended(),
      closed: (error) => events.closed(error),
    };
  };
}
