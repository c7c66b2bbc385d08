import type { Timer } from '../platform/clock.ts';
import { ProcessError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { cmd } from './command-text.ts';
import type { CommandText } from './command-text.ts';
import { NetworkCommandError } from './network-commands.ts';
import type { NetworkCommands } from './network-commands.ts';

export interface NftWriterOptions {
  readonly commands: NetworkCommands;
  /** What the tables are for, as the log says it: `Services`. */
  readonly subject: string;
  /** The script that writes everything, in place of whatever was there. */
  readonly whole: () => CommandText;
  /** How often everything is written anew, in case that somebody else has changed it. Default one hour. */
  readonly resyncMillis?: number;
  /** The wait after everything was refused. Default 30 000, kube-proxy's. */
  readonly retryMillis?: number;
}

/**
 * Keeps tables of nftables as somebody wants them: changes one after the other, everything at the start, after a failure and once an
 * hour. Nobody sees half of a change.
 */
export class NftWriter {
  readonly #platform: Platform;
  readonly #options: Required<NftWriterOptions>;
  /** One transaction at a time. */
  #working: Promise<void> = Promise.resolve();
  #isWhole = false;
  #next: Timer | undefined;
  #isClosed = false;

  constructor(platform: Platform, options: NftWriterOptions) {
    this.#platform = platform;
    this.#options = { resyncMillis: 3_600_000, retryMillis: 30_000, ...options };
  }

  /** Applies a change to what was applied before. What the kernel refuses is logged and tried again: it does not reject. */
  write(script: CommandText): Promise<void> {
    this.#working = this.#working.then(() => this.#apply(script));
    return this.#working;
  }

  /** The tables stay. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#next?.cancel();
    await this.#working;
  }

  async #apply(script: CommandText): Promise<void> {
    const { commands, whole, subject, resyncMillis, retryMillis } = this.#options;
    const wasWhole = this.#isWhole;
    try {
      if (!wasWhole) await commands.nft(whole());
      else if (script !== '') await commands.nft(script);
      this.#isWhole = true;
      if (!wasWhole) this.#rewriteIn(resyncMillis);
    } catch (error) {
      this.#isWhole = false;
      if (!(error instanceof NetworkCommandError) && !(error instanceof ProcessError)) {
        this.#platform.containment.contain('background-task', error, { task: 'nftables', subject });
        this.#rewriteIn(retryMillis);
        return;
      }
      this.#platform.logger.warn('nftables refused a change: everything will be written anew', {
        subject,
        problem: error.message,
        retryMillis: wasWhole ? 0 : retryMillis,
      });
      // What failed as a change may be right as a whole: somebody else may have touched the table.
      if (wasWhole) await this.#apply(cmd``);
      else this.#rewriteIn(retryMillis);
    }
  }

  #rewriteIn(delayMillis: number): void {
    this.#next?.cancel();
    if (this.#isClosed) return;
    this.#next = this.#platform.clock.setTimer(delayMillis, () => {
      this.#isWhole = false;
      if (!this.#isClosed) void this.write(cmd``);
    });
  }
}
