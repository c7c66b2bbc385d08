import type { Timer } from '../platform/clock.ts';
import { ProcessError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { cmd } from './command-text.ts';
import type { CommandText } from './command-text.ts';
import { NetworkCommandError } from './network-commands.ts';
import type { NetworkCommands } from './network-commands.ts';

export interface NftWriterOptions {
  readonly commands: NetworkCommands;
  /** The name of the tables' purpose in logs, such as `Services`. */
  readonly subject: string;
  /** Returns the script that replaces the tables completely. */
  readonly fullScript: () => CommandText;
  /** How often the tables are rewritten, in case another program has changed them. Defaults to one hour. */
  readonly resyncMillis?: number;
  /** The delay after a failed full sync. Defaults to 30 s, as in kube-proxy. */
  readonly retryMillis?: number;
}

/**
 * Keeps nftables tables in the desired state. It applies incremental changes in order, and performs a full
 * sync at startup, after a failure and periodically. Every change is atomic.
 */
export class NftWriter {
  readonly #platform: Platform;
  readonly #options: Required<NftWriterOptions>;
  /** Serializes transactions. */
  #working: Promise<void> = Promise.resolve();
  #isSynced = false;
  #next: Timer | undefined;
  #isClosed = false;

  constructor(platform: Platform, options: NftWriterOptions) {
    this.#platform = platform;
    this.#options = { resyncMillis: 3_600_000, retryMillis: 30_000, ...options };
  }

  /**
   * Applies an incremental change. If the kernel rejects it, the error is logged and the change is retried,
   * so this does not reject.
   */
  write(script: CommandText): Promise<void> {
    this.#working = this.#working.then(() => this.#apply(script));
    return this.#working;
  }

  /** Stops syncing and leaves the tables in place. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#next?.cancel();
    await this.#working;
  }

  async #apply(script: CommandText): Promise<void> {
    const { commands, fullScript, subject, resyncMillis, retryMillis } = this.#options;
    const wasSynced = this.#isSynced;
    try {
      if (!wasSynced) await commands.nft(fullScript());
      else if (script !== '') await commands.nft(script);
      this.#isSynced = true;
      if (!wasSynced) this.#rewriteIn(resyncMillis);
    } catch (error) {
      this.#isSynced = false;
      if (!(error instanceof NetworkCommandError) && !(error instanceof ProcessError)) {
        this.#platform.containment.contain('background-task', error, { task: 'nftables', subject });
        this.#rewriteIn(retryMillis);
        return;
      }
      this.#platform.logger.warn('nftables rejected a change, rewriting the tables', {
        subject,
        problem: error.message,
        retryMillis: wasSynced ? 0 : retryMillis,
      });
      // Another program may have changed the table, so a full sync can succeed where the incremental change
      // failed.
      if (wasSynced) await this.#apply(cmd``);
      else this.#rewriteIn(retryMillis);
    }
  }

  #rewriteIn(delayMillis: number): void {
    this.#next?.cancel();
    if (this.#isClosed) return;
    this.#next = this.#platform.clock.setTimer(delayMillis, () => {
      this.#isSynced = false;
      if (!this.#isClosed) void this.write(cmd``);
    });
  }
}
