import type { Timer } from './clock.ts';
import type { Platform } from './platform.ts';
import { StreamGate } from './stream-gate.ts';

/** How long a stream can outlive the revocation of its token. */
export const tokenCheckMillis = 2000;

interface TokenStreams {
  readonly streams: Set<{ readonly close: () => void }>;
  isChecking: boolean;
}

/**
 * Ends the streams of a bearer token that is no longer valid. No list has the revoked tokens, so each token with an
 * open stream is authenticated again at an interval. The cost does not depend on the streams or on their events.
 */
export class TokenGate extends StreamGate<string> {
  readonly #platform: Platform;
  readonly #isRevoked: (token: string) => Promise<boolean>;
  /** The listeners' limits on connections and streams bound this map. */
  readonly #open = new Map<string, TokenStreams>();
  #timer: Timer | undefined;

  /** `isRevoked` resolves with false if it cannot decide, so that an outage does not end all streams. */
  constructor(platform: Platform, isRevoked: (token: string) => Promise<boolean>) {
    super();
    this.#platform = platform;
    this.#isRevoked = isRevoked;
  }

  track(token: string, close: () => void): () => void {
    const stream = { close };
    const entry = this.#open.getOrInsertComputed(token, () => ({ streams: new Set(), isChecking: false }));
    entry.streams.add(stream);
    this.#schedule();
    return () => {
      if (!entry.streams.delete(stream) || entry.streams.size > 0) return;
      this.#open.delete(token);
      if (this.#open.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
    };
  }

  #schedule(): void {
    this.#timer ??= this.#platform.clock.setTimer(tokenCheckMillis, () => {
      this.#timer = undefined;
      if (this.#open.size > 0) this.#schedule();
      for (const [token, entry] of this.#open) if (!entry.isChecking) void this.#check(token, entry);
    });
  }

  async #check(token: string, entry: TokenStreams): Promise<void> {
    entry.isChecking = true;
    try {
      if (!(await this.#isRevoked(token)) || entry.streams.size === 0) return;
      const streams = [...entry.streams];
      entry.streams.clear();
      this.#open.delete(token);
      for (const { close } of streams) close();
    } catch (error) {
      this.#platform.containment.contain('background-task', error, { task: 'token-check' });
    } finally {
      entry.isChecking = false;
    }
  }
}
