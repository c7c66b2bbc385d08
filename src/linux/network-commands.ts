/**
 * linux/: the commands with which a Linux host's network is changed: `ip`, `nft`, `conntrack`.
 *
 * Boundary: starts programs through platform.processes and knows nothing of Kubernetes. The simulator has none of these programs:
 * what runs there uses nothing from here.
 *
 * Invariants
 *   N1  A script is one transaction (`nft -f -`): all of it or nothing.
 *   N2  What a command says when it fails reaches the caller, in its own words.
 *   N3  Scripts and arguments are built from literals and parsed values. No value contains a line break.
 */

import { concatBytes, decodeUtf8, encodeUtf8 } from '../base/bytes.ts';
import { ProcessError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { cmd, joinLines, singleLine } from './command-text.ts';
import type { CommandText, CommandValue } from './command-text.ts';
import type { AbsolutePath } from './command-values.ts';

/** Where the host's own tools are looked for. */
export const searchPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** Of a failed command's own words. */
const complaintLengthMax = 600;
/** Of one answer: a table with tens of thousands of rules. */
const outputBytesMax = 256 * 1024 * 1024;

/** Which Debian package a program comes from. */
const packages: Readonly<Record<string, string>> = {
  ip: 'iproute2',
  nft: 'nftables',
  conntrack: 'conntrack',
  nsenter: 'util-linux',
};

/** A network command that ended with a failure. */
export class NetworkCommandError extends Error {
  override readonly name = 'NetworkCommandError';
  /** What it wrote to standard error. */
  readonly complaint: string;

  constructor(command: readonly string[], complaint: string) {
    super(`\`${command.join(' ')}\` failed: ${complaint.slice(0, complaintLengthMax).trim()}`);
    this.complaint = complaint;
  }
}

export interface NetworkCommandsOptions {
  /** The network namespace to work in, as nsenter takes it. Default: this process's own. */
  readonly namespacePath?: string;
}

/**
 * The network of one namespace, changed by commands. Every method rejects with a NetworkCommandError when the command fails, and with
 * a ProcessError that names the package when it is not installed.
 */
export class NetworkCommands {
  readonly namespacePath: string | undefined;
  readonly #platform: Pick<Platform, 'processes'>;

  constructor(platform: Pick<Platform, 'processes'>, options: NetworkCommandsOptions = {}) {
    this.#platform = platform;
    this.namespacePath = options.namespacePath;
  }

  /** The same host's, in another namespace. */
  inNamespace(namespacePath: AbsolutePath): NetworkCommands {
    return new NetworkCommands(this.#platform, { namespacePath });
  }

  /** Runs lines of `ip`, one after the other, until one fails. */
  async ip(lines: readonly CommandText[]): Promise<void> {
    await this.run(['ip', cmd`-batch`, cmd`-`], joinLines(lines));
  }

  /** What `ip -json` answers. Empty when it answers nothing. */
  async ipJson(...words: readonly CommandValue[]): Promise<readonly unknown[]> {
    const text = await this.run(['ip', cmd`-json`, ...words]);
    return text.trim() === '' ? [] : (JSON.parse(text) as readonly unknown[]);
  }

  /** Applies a script of nftables as one transaction. */
  async nft(script: CommandText): Promise<void> {
    await this.run(['nft', cmd`-f`, cmd`-`], script);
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
    [program, ...words]: readonly ['ip' | 'nft' | 'conntrack' | 'sh', ...CommandValue[]],
    input = cmd``,
  ): Promise<string> {
    const command = [program, ...words.map(singleLine)] as const;
    const output: Uint8Array[] = [];
    const complaints: Uint8Array[] = [];
    let outputBytes = 0;
    const child = await this.#start(command, (stream, bytes) => {
      outputBytes += bytes.length;
      if (outputBytes <= outputBytesMax) (stream === 'stdout' ? output : complaints).push(bytes);
    });
    if (input !== '') child.pipes?.write(encodeUtf8(input));
    child.pipes?.end();
    const { exitCode } = await child.exited;
    const complaint = decodeUtf8(concatBytes(complaints));
    if (exitCode !== 0) throw new NetworkCommandError(command, complaint || `exit code ${exitCode}`);
    if (outputBytes > outputBytesMax) {
      throw new NetworkCommandError(command, `it wrote more than ${outputBytesMax} bytes`);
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
        talks: { drained() {} },
      });
    } catch (error) {
      if (!(error instanceof ProcessError) || error.code !== 'ENOENT') throw error;
      const program = namespacePath === undefined ? command[0] : 'nsenter';
      const remedy = packages[program] === undefined ? '' : `; install the package ${packages[program]}`;
      throw new ProcessError('ENOENT', `${error.message}${remedy}`, { cause: error });
    }
  }
}
