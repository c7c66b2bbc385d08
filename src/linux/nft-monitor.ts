/**
 * Reports when another program changes one of drydock's nftables tables.
 *
 * The kernel sends an event for every object that a transaction changes, so nothing is polled. drydock's own
 * transactions, in any process, are recognized by their first event (`ownTransactionTable`).
 */

import { embedFile } from '../embed/embed-file.ts';
import { ProcessError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { cmd } from './command-text.ts';
import { followKernelEvents } from './kernel-events.ts';
import { NetworkCommandError, ownTransactionTable, type NetworkCommands } from './network-commands.ts';

/** An empty transaction is sent at this interval until the monitor reports one, which proves that it listens. */
const probeMillis = 200;
const probesMax = 15;

/**
 * Prints a summary in the format of `nft monitor`: one line for each table of a transaction. `nft monitor` itself is
 * only the fallback, because it loads the whole ruleset, which takes over 60 MB with 5,000 Services.
 *
 * The numbers are AF_NETLINK, SOCK_RAW and NETLINK_NETFILTER; SOL_SOCKET and SO_RCVBUFFORCE; the group NFNLGRP_NFTABLES;
 * ENOBUFS; and NFT_MSG_NEWGEN. The first attribute of every other message is the name of its table.
 */
const perlMonitor = embedFile(import.meta, 'nft-monitor.pl');

export const nftMonitorPrograms = [
  ['perl', '-e', perlMonitor],
  ['nft', 'monitor'],
] as const;

export class NftMonitor {
  readonly #platform: Platform;
  readonly #commands: NetworkCommands;
  readonly #listeners = new Map<string, () => void>();
  readonly #ready = Promise.withResolvers<void>();
  /** The watched tables that the current transaction has changed. */
  readonly #changed = new Set<string>();
  #isOwnTransaction = false;
  #ownTransactions = 0;

  constructor(platform: Platform, commands: NetworkCommands) {
    this.#platform = platform;
    this.#commands = commands;
  }

  /** Resolves once later changes are reported, or the monitor has failed to start. */
  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** Sets the listener of the IPv4 and IPv6 tables `name`. It is also called if a change may have been missed. */
  watch(name: string, changed: () => void): void {
    this.#listeners.set(name, changed);
  }

  async run(
    signal: AbortSignal,
    programs: readonly (readonly [string, ...string[]])[] = nftMonitorPrograms,
  ): Promise<void> {
    let probing = Promise.resolve();
    const onStart = (isRestart: boolean): void => {
      this.#changed.clear();
      this.#isOwnTransaction = false;
      probing = probing.then(async () => {
        await this.#probe(signal);
        this.#ready.resolve();
        if (isRestart && !signal.aborted) this.#notify(this.#listeners.keys());
      });
    };
    const timeout = this.#platform.clock.setTimer(probesMax * probeMillis, () => this.#ready.resolve());
    try {
      const source = { programs, onStart, onLine: (line: string) => this.#read(line) };
      await followKernelEvents(this.#platform, this.#commands, source, signal);
      await probing;
    } finally {
      timeout.cancel();
      this.#ready.resolve();
    }
  }

  async #probe(signal: AbortSignal): Promise<void> {
    const before = this.#ownTransactions;
    for (let probe = 0; probe < probesMax && this.#ownTransactions === before && !signal.aborted; probe++) {
      try {
        await this.#commands.nft(cmd``);
      } catch (error) {
        if (!(error instanceof NetworkCommandError) && !(error instanceof ProcessError)) throw error;
      }
      if (this.#ownTransactions === before) await this.#platform.clock.sleep(probeMillis, signal);
    }
  }

  #read(line: string): void {
    const table = /^\w+ \w+ ip6? (\S+)/.exec(line)?.[1];
    if (table === ownTransactionTable) this.#isOwnTransaction = true;
    else if (table !== undefined) {
      if (this.#listeners.has(table)) this.#changed.add(table);
    } else if (line.startsWith('# new generation') || line.startsWith('# ERROR')) {
      if (line.startsWith('# ERROR')) this.#notify(this.#listeners.keys());
      else if (this.#isOwnTransaction) this.#ownTransactions++;
      else this.#notify(this.#changed);
      this.#changed.clear();
      this.#isOwnTransaction = false;
    }
  }

  #notify(tables: Iterable<string>): void {
    for (const table of tables) this.#listeners.get(table)?.();
  }
}
