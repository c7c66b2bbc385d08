/** The flags of the commands that run a local cluster. They load its supervisor only if it runs in their process. */

import type { Command } from 'commander';

import { timeOption } from '../../host/options.ts';
import type { ClusterFlags } from '../../host/supervisor/choose-plan.ts';

export interface RunOptions extends ClusterFlags {
  readonly dataDir: string;
  readonly config?: string;
  readonly manifest?: string;
  readonly timeout: string;
  readonly once?: boolean;
  readonly json?: boolean;
  /** Set by `drydock local start`: no example, and no output but the steps and the exits. */
  readonly background?: boolean;
}

export function addTimeoutOption(command: Command): Command {
  return command.option('--timeout <time>', 'maximum time in seconds for the cluster to become ready', '60');
}

/** Returns the value of `--timeout` in milliseconds. @throws UserError */
export function parseTimeout(text: string): number {
  return timeOption('--timeout', text, 'seconds', 1, 3600) * 1000;
}

export function addRunOptions(command: Command): Command {
  command
    .option('--once', 'verify the cluster, then stop it; exit with an error if the verification fails')
    .option('--manifest <file>', 'manifest to apply and verify (default: a small HTTP service)');
  return addTimeoutOption(command).option('--json', 'print the result as JSON on standard output');
}
