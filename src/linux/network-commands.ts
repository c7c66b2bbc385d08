/**
 * Runs the commands that configure a Linux host's network: `ip`, `bridge`, `nft` and `conntrack`.
 *
 * This directory starts programs through platform.processes and knows nothing about Kubernetes. The simulator
 * does not have these programs, so simulated components do not use it.
 *
 * Invariants:
 * - N1: An nftables script is applied as one atomic transaction (`nft -f -`).
 * - N2: The caller receives a failed command's own error output.
 * - N3: Scripts and arguments are built from literals and parsed values. No value contains a line break.
 */

import { concatBytes, decodeUtf8, encodeUtf8 } from '../base/bytes.ts';
import { ProcessError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { cmd, joinLines, joinScripts, singleLine } from './command-text.ts';
import type { CommandText, CommandValue } from './command-text.ts';
import type { AbsolutePath } from './command-values.ts';

/** The PATH on which the host's tools are found. */
export const searchPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** How much of a failed command's stderr goes into the error message. */
const stderrLengthMax = 600;
/** The limit on one command's output, large enough to list a table with tens of thousands of rules. */
const outputBytesMax = 256 * 1024 * 1024;

/**
 * A table that each of drydock's transactions first creates and deletes, so that NftMonitor can distinguish them from those of
 * other programs.
 */
export const ownTransactionTable = cmd`drydock-transaction`;
const ownTransactionMark = joinLines([
  cmd`add table ip ${ownTransactionTable}`,
  cmd`delete table ip ${ownTransactionTable}`,
]);

/** The Debian package that provides each program. */
const packages: Readonly<Record<string, string>> = {
  ip: 'iproute2',
  bridge: 'iproute2',
  nft: 'nftables',
  conntrack: 'conntrack',
  nsenter: 'util-linux',
};

/** A network command exited with an error. */
export class NetworkCommandError extends Error {
  override readonly name = 'NetworkCommandError';
  /** The command's standard error. */
  readonly stderr: string;

  constructor(command: readonly string[], stderr: string) {
    super(`\`${command.join(' ')}\` failed: ${stderr.slice(0, stderrLengthMax).trim()}`);
    this.stderr = stderr;
  }
}

export interface NetworkCommandsOptions {
  /** The path of the network namespace to run commands in. Defaults to this process's namespace. */
  readonly namespacePath?: string;
}

/**
 * Runs network commands in one namespace. Every method rejects with a NetworkCommandError if the command
 * fails, and with a ProcessError that names the package if the program is not installed.
 */
export class NetworkCommands {
  readonly namespacePath: string | undefined;
  readonly #platform: Pick<Platform, 'processes'>;

  constructor(platform: Pick<Platform, 'processes'>, options: NetworkCommandsOptions = {}) {
    this.#platform = platform;
    this.namespacePath = options.namespacePath;
  }

  /** Returns an instance that runs its commands in another namespace. */
  inNamespace(namespacePath: AbsolutePath): NetworkCommands {
    return new NetworkCommands(this.#platform, { namespacePath });
  }

  /** Runs a batch of `ip` commands in order, stopping at the first failure. */
  async ip(lines: readonly CommandText[]): Promise<void> {
    await this.run(['ip', cmd`-batch`, cmd`-`], joinLines(lines));
  }

  /** Runs `ip -json` and returns the parsed output, or an empty list if there is none. */
  async ipJson(...args: readonly CommandValue[]): Promise<readonly unknown[]> {
    const text = await this.run(['ip', cmd`-json`, ...args]);
    return text.trim() === '' ? [] : (JSON.parse(text) as readonly unknown[]);
  }

  /** Applies an nftables script as one transaction. */
  async nft(script: CommandText): Promise<void> {
    await this.run(['nft', cmd`-f`, cmd`-`], joinScripts([ownTransactionMark, script]));
  }

  /**
   * Sets kernel parameters of the namespace, by their paths below /proc/sys. Skips those that the kernel
   * lacks.
   */
  async sysctl(settings: readonly (readonly [path: CommandText, value: CommandText])[]): Promise<void> {
    const lines = settings.map(
      ([path, value]) => cmd`[ ! -e /proc/sys/${path} ] || echo ${value} > /proc/sys/${path}`,
    );
    await this.run(['sh', cmd`-es`], joinLines(lines));
  }

  /** Runs a program until it exits and returns its standard output. */
  async run(
    [program, ...args]: readonly [
      'ip' | 'bridge' | 'nft' | 'conntrack' | 'sh' | 'unshare',
      ...CommandValue[],
    ],
    input = cmd``,
  ): Promise<string> {
    const command = [program, ...args.map(singleLine)] as const;
    const output: Uint8Array[] = [];
    const stderrChunks: Uint8Array[] = [];
    let outputBytes = 0;
    const child = await this.#start(command, (stream, bytes) => {
      outputBytes += bytes.length;
      if (outputBytes <= outputBytesMax) (stream === 'stdout' ? output : stderrChunks).push(bytes);
    });
    if (input !== '') child.pipes?.write(encodeUtf8(input));
    child.pipes?.end();
    const { exitCode } = await child.exited;
    const stderr = decodeUtf8(concatBytes(stderrChunks));
    if (exitCode !== 0) throw new NetworkCommandError(command, stderr || `exit code ${exitCode}`);
    if (outputBytes > outputBytesMax) {
      throw new NetworkCommandError(command, `output exceeds ${outputBytesMax} bytes`);
    }
    return decodeUtf8(concatBytes(output));
  }

  async #start(
    command: readonly [string, ...string[]],
    output: (stream: 'stdout' | 'stderr', bytes: Uint8Array) => void,
  ): ReturnType<Platform['processes']['spawn']> {
    const { namespacePath } = this;
    try {
      return await this.#platform.processes.spawn({
        command: namespacePath === undefined ? command : ['nsenter', `--net=${namespacePath}`, ...command],
        environment: { PATH: searchPath, LC_ALL: 'C' },
        workingDirectory: '/',
        output,
        interactive: { drained() {} },
      });
    } catch (error) {
      if (!(error instanceof ProcessError) || error.code !== 'ENOENT') throw error;
      const program = namespacePath === undefined ? command[0] : 'nsenter';
      const remedy = packages[program] === undefined ? '' : `; install the package ${packages[program]}`;
      throw new ProcessError('ENOENT', `${error.message}${remedy}`, { cause: error });
    }
  }
}
