/**
 * Reports when another program changes one of drydock's nftables tables.
 *
 * The kernel sends an event for every object that a transaction changes, so nothing is polled. drydock's own
 * transactions, in any process, are recognized by their first event (`ownTransactionTable`).
 */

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
const perlMonitor = String.raw`
$0 = 'drydock-nft-monitor';
$| = 1;
socket(my $socket, 16, 3, 12) or die "socket: $!";
setsockopt($socket, 1, 33, 128 << 20);
bind($socket, pack('SSLL', 16, 0, 0, 1 << 6)) or die "bind: $!";
my ($watched, %seen) = ('');
vec($watched, $_, 1) = 1 for 0, fileno $socket;
while (1) {
  next if select(my $ready = $watched, undef, undef, undef) < 1;
  exit if vec($ready, 0, 1);
  my $data;
  if (!defined sysread($socket, $data, 1 << 17)) {
    die "read: $!" if $! != 105;
    %seen = ();
    print "# ERROR: events were lost\n";
    next;
  }
  for (my $at = 0; $at + 24 <= length $data; ) {
    my ($length, $type, $family, $size) = unpack("\@$at L S x10 C x3 S", $data);
    last if $length < 16;
    if (($type & 255) == 15) {
      %seen = ();
      print "# new generation\n";
    } elsif ($family == 2 || $family == 10) {
      my $name = unpack('Z*', substr($data, $at + 24, $size - 4));
      print 'change table ', $family == 2 ? 'ip' : 'ip6', " $name\n" if !$seen{$name}++;
    }
    $at += ($length + 3) & ~3;
  }
}`;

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
