import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Command } from 'commander';

import { serveMaelstrom } from '../../maelstrom/serve.ts';
import { removeTree } from '../../platform/os/disk/remove-tree.ts';

/**
 * Adds `drydock maelstrom`, which runs a store member as a Maelstrom node so that Maelstrom's checkers can
 * test it.
 */
export function addMaelstromCommand(program: Command): void {
  program
    .command('maelstrom')
    .description(
      'run a store member as a Maelstrom node (jepsen-io/maelstrom), to test it with an independent checker',
    )
    .option('--data-dir <dir>', 'data directory (default: a temporary directory that is removed on exit)')
    .addHelpText(
      'after',
      `
Implements Maelstrom's protocol on standard input and output, for the lin-kv, txn-list-append and
txn-rw-register workloads. Peer traffic goes through Maelstrom's network, so its partitions and latencies apply.

Examples:
  maelstrom test -w lin-kv --bin drydock-maelstrom --node-count 3 --concurrency 4n --time-limit 60 --nemesis partition
  maelstrom test -w txn-list-append --bin drydock-maelstrom --node-count 3 --time-limit 30
where drydock-maelstrom is an executable script that contains:
  #!/bin/sh
  exec drydock maelstrom`,
    )
    .action(async (options: { readonly dataDir?: string }) => {
      const directory = options.dataDir ?? (await mkdtemp(join(tmpdir(), 'drydock-maelstrom-')));
      try {
        await serveMaelstrom(directory);
      } finally {
        if (options.dataDir === undefined) await removeTree(directory);
      }
    });
}
