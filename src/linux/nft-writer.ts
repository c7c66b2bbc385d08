import type { Timer } from '../platform/clock.ts';
import { ProcessError } from '../platform/errors.ts';
import { causeOf } from '../platform/lasting-errors.ts';
import type { Platform } from '../platform/platform.ts';
import { cmd } from './command-text.ts';
import type { CommandText } from './command-text.ts';
import { NetworkCommandError } from './network-commands.ts';
import type { NetworkCommands } from './network-commands.ts';
import type { NftMonitor } from './nft-monitor.ts';
import { SavedState } from './saved-state.ts';

/** The minimum interval between two repairs, so that a program that keeps changing a table cannot cause a busy loop. */
export const repairMillisMin = 1000;
/** How long after startup the saved script replaces a missing table, if the caller has still written nothing. */
const firstWriteMillisMax = 2000;

export interface NftRepairOptions {
  /** Reports other programs' changes, which are then undone at once. The caller runs it. */
  readonly monitor?: NftMonitor;
  /** Where to save the tables. The copy is used for repairs between a restart and the first `write`. */
  readonly stateDirectory?: string;
}

export interface NftWriterOptions extends NftRepairOptions {
  readonly commands: NetworkCommands;
  /** The name of the IPv4 and IPv6 tables. */
  readonly table: CommandText;
  /** The name of the tables' purpose in logs, such as `Services`. */
  readonly subject: string;
  /** Returns the script that replaces the tables completely. */
  readonly fullScript: () => CommandText;
  /** Returns the script to save. Defaults to `fullScript`. */
  readonly savedScript?: () => CommandText;
  /** Called before the tables are rewritten because another program has changed them. */
  readonly beforeRepair?: () => void;
  readonly afterRepair?: () => Promise<void>;
  /** How often the tables are rewritten regardless of the monitor. Defaults to one hour. */
  readonly resyncMillis?: number;
  /** The delay after a failed full sync. Defaults to 5 s. */
  readonly retryMillis?: number;
}

/**
 * Keeps nftables tables in the desired state. It applies incremental changes in order, and performs a full
 * sync at startup, after a failure, after another program's change and periodically. Every change is atomic.
 */
export class NftWriter {
  readonly #platform: Platform;
  readonly #options: NftWriterOptions;
  readonly #saved: SavedState | undefined;
  /** Serializes transactions. */
  #working: Promise<void>;
  /** False until the first `write`. Until then `fullScript` does not know the desired state. */
  #hasState = false;
  #isSynced = false;
  #next: Timer | undefined;
  #repair: Timer | undefined;
  #repairedAtMillis = -Infinity;
  #isClosed = false;

  constructor(platform: Platform, options: NftWriterOptions) {
    const { monitor, stateDirectory, table } = options;
    this.#platform = platform;
    this.#options = options;
    this.#working = monitor?.ready ?? Promise.resolve();
    monitor?.watch(table, () => this.#scheduleRepair('changed'));
    if (stateDirectory === undefined) return;
    this.#saved = new SavedState(platform, stateDirectory, `${table}.nft`);
    this.#next = platform.clock.setTimer(firstWriteMillisMax, () => {
      void this.#enqueue(async () => {
        if (this.#hasState || !(await this.#isMissing())) return;
        // A node's first start has nothing to restore.
        if ((await this.#saved?.load()) !== undefined) this.#scheduleRepair('missing-at-startup');
      });
    });
  }

  /** False from a rejected change, or another program's, until the tables have been rewritten. */
  get isSynced(): boolean {
    return this.#isSynced;
  }

  /**
   * Applies an incremental change. If the kernel rejects it, the error is logged and the change is retried,
   * so this does not reject.
   */
  write(script: CommandText): Promise<void> {
    const { fullScript, savedScript = fullScript } = this.#options;
    const isChange = script !== '' || !this.#hasState;
    this.#hasState = true;
    return this.#enqueue(async () => {
      await this.#apply(script);
      if (isChange) this.#saved?.save(savedScript);
    });
  }

  /** Stops syncing and leaves the tables in place. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#next?.cancel();
    this.#repair?.cancel();
    await this.#working;
    this.#platform.lastingErrors?.clear('nftables', this.#options.subject);
    await this.#saved?.close();
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    const fields = { task: 'nftables', subject: this.#options.subject };
    this.#working = this.#working
      .then(work)
      .catch((error: unknown) => this.#platform.containment.contain('background-task', error, fields));
    return this.#working;
  }

  async #apply(script: CommandText): Promise<void> {
    const { commands, fullScript, subject, resyncMillis = 3_600_000, retryMillis = 5000 } = this.#options;
    const wasSynced = this.#isSynced;
    try {
      const hasState = this.#hasState;
      // The saved text is the output of `savedScript` in a file that only this user can write.
      const full = async (): Promise<CommandText> =>
        hasState ? fullScript() : (((await this.#saved?.load()) ?? '') as CommandText);
      const text = wasSynced ? script : await full();
      if (text !== '') await commands.nft(text);
      this.#isSynced = hasState;
      this.#platform.lastingErrors?.clear('nftables', subject);
      if (!wasSynced) this.#rewriteIn(resyncMillis);
    } catch (error) {
      this.#isSynced = false;
      this.#platform.lastingErrors?.publish({
        component: 'nftables',
        object: subject,
        cause: causeOf(error),
      });
      if (!(error instanceof NetworkCommandError) && !(error instanceof ProcessError)) {
        this.#rewriteIn(retryMillis);
        throw error;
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

  #scheduleRepair(cause: 'changed' | 'missing-at-startup'): void {
    const { clock, logger } = this.#platform;
    const { subject, table, beforeRepair, afterRepair } = this.#options;
    if (this.#isClosed || this.#repair !== undefined) return;
    const delayMillis = Math.max(0, this.#repairedAtMillis + repairMillisMin - clock.monotonicMillis());
    this.#repair = clock.setTimer(delayMillis, () => {
      void this.#enqueue(async () => {
        this.#repair = undefined;
        if (cause === 'changed')
          logger.warn('nftables table was changed by another program, restoring it', { subject, table });
        else logger.info('restoring the saved nftables rules', { subject, table });
        beforeRepair?.();
        await this.#rewrite();
        this.#repairedAtMillis = clock.monotonicMillis();
        await afterRepair?.();
      });
    });
  }

  #rewrite(): Promise<void> {
    this.#isSynced = false;
    return this.#apply(cmd``);
  }

  #rewriteIn(delayMillis: number): void {
    this.#next?.cancel();
    if (this.#isClosed) return;
    this.#next = this.#platform.clock.setTimer(delayMillis, () => void this.#enqueue(() => this.#rewrite()));
  }

  async #isMissing(): Promise<boolean> {
    const { commands, table } = this.#options;
    try {
      return !(await commands.run(['nft', cmd`list`, cmd`tables`])).includes(`table ip ${table}\n`);
    } catch (error) {
      if (!(error instanceof NetworkCommandError) && !(error instanceof ProcessError)) throw error;
      return true;
    }
  }
}
