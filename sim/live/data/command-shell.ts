/**
 * Runs one shell command many times in a container. A shell stays there and gets a line for each run, because an exec
 * request costs more than most commands.
 *
 * Invariants:
 * - The value reaches the command only as the variable VALUE.
 * - A result has an output only if all of it has arrived.
 * - After a timeout the shell is killed, so that the command's late output is never taken for that of the next.
 */

import { randomUUID } from 'node:crypto';

import type { Pod } from '../../../src/api/types/pod.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import { withVariables } from '../../../src/base/shell.ts';
import { embedFile } from '../../../src/embed/embed-file.ts';
import { RuntimeError, type ContainerProcess } from '../../../src/kubelet/runtime/runtime.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { excerptOf, type ContainerExec } from './container-exec.ts';

export const outputBytesMax = 16 * 1024 * 1024;
const stderrLengthMax = 4096;
const startMillisMax = 10_000;
const noPipefailCode = 97;
/** It also matches a bar in quotes, because a pipe that is missed would hide a failure. */
const pipe = /(?<!\|)\|(?!\|)/;
export const noPipefailText =
  'has a pipe, but the image has neither bash nor an sh with `pipefail`; add bash, or replace the pipe with a file';

/**
 * The arguments are a marker, the command, and `plain` unless it has a pipe. The marker ends both streams of each run, and once more shows that the
 * shell has started. Without `pipefail`, a failed read before a pipe would look like an empty set. So if `sh` lacks that
 * option, a command with a pipe runs in bash, with the `echo` of dash.
 */
const loopScript = withVariables({ noPipefailCode }, embedFile(import.meta, 'command-loop.sh'));

/** The output of a command that exited with 0, or a text that continues "the command". */
export type CommandResult = Result<string, string>;

export interface Shell {
  /** Starts the shell unless it runs. Returns why it did not start, as a text that continues "the command". */
  open(): Promise<string | undefined>;
  /** Needs an open shell that runs no other command. */
  run(value: string, timeoutMillis: number): Promise<CommandResult>;
  /** The end of the latest command's error output. */
  readonly stderr: string;
  close(): void;
}

export class CommandShell implements Shell {
  readonly #start: (output: Parameters<ContainerExec>[0]['output']) => Promise<ContainerProcess>;
  readonly #marker = randomUUID();
  #process: ContainerProcess | undefined;
  /** Changes when a process is given up, so that its later events are ignored. */
  #generation = 0;
  #stdout: Uint8Array[] = [];
  #stdoutBytes = 0;
  #stdoutTail = '';
  #stderr = '';
  #settle: ((result: CommandResult) => void) | undefined;

  constructor(exec: ContainerExec, pod: Pod, container: string | undefined, script: string) {
    const kind = pipe.test(script) ? 'piped' : 'plain';
    const command = ['sh', '-c', loopScript, 'drydock-client', this.#marker, script, kind];
    this.#start = (output) => exec({ pod, container, command, hasInput: true, output });
  }

  get stderr(): string {
    return this.#stderr.replaceAll(this.#marker, '');
  }

  async open(): Promise<string | undefined> {
    if (this.#process !== undefined) return undefined;
    const generation = this.#generation;
    const isCurrent = (): boolean => generation === this.#generation;
    const started = this.#awaitResult(startMillisMax);
    const connect = async (): Promise<void> => {
      const child = await this.#start((stream, bytes) => isCurrent() && this.#receive(stream, bytes));
      if (!isCurrent()) return child.signal('SIGKILL');
      this.#process = child;
      const { exitCode } = await child.exited;
      if (!isCurrent()) return;
      const lost = `lost the shell, which exited with ${exitCode}${this.#details('')}`;
      this.#abandon(exitCode === noPipefailCode ? noPipefailText : lost);
    };
    const connected = connect().catch((error: unknown) => {
      if (!(error instanceof RuntimeError)) throw error;
      if (isCurrent()) this.#abandon(`lost the shell: ${error.message}`);
    });
    const result = await Promise.race([started, connected.then(() => started)]);
    return result.ok ? undefined : `did not start: it ${result.error}`;
  }

  run(value: string, timeoutMillis: number): Promise<CommandResult> {
    if (this.#process === undefined) return Promise.resolve(err('lost the shell'));
    const result = this.#awaitResult(timeoutMillis);
    this.#process.pipes?.write(encodeUtf8(`${value}\n`));
    return result;
  }

  close(): void {
    this.#abandon('was interrupted');
  }

  async #awaitResult(timeoutMillis: number): Promise<CommandResult> {
    [this.#stdout, this.#stdoutBytes, this.#stdoutTail, this.#stderr] = [[], 0, '', ''];
    const { promise, resolve } = Promise.withResolvers<CommandResult>();
    this.#settle = resolve;
    using _timer = setTimeout(
      () => this.#abandon(`timed out after ${secondsText(timeoutMillis)}`),
      timeoutMillis,
    );
    return await promise;
  }

  #receive(stream: 'stdout' | 'stderr', bytes: Uint8Array): void {
    const text = Buffer.from(bytes).toString();
    if (stream === 'stderr') this.#stderr = (this.#stderr + text).slice(-stderrLengthMax);
    else {
      this.#stdout.push(Uint8Array.from(bytes));
      this.#stdoutBytes += bytes.length;
      this.#stdoutTail = (this.#stdoutTail + text).slice(-2 * this.#marker.length);
    }
    if (this.#stdoutBytes > outputBytesMax) return this.#abandon(`printed more than ${outputBytesMax} bytes`);
    const [end, code] = new RegExp(`\\n${this.#marker} (\\d+)\\n$`).exec(this.#stdoutTail) ?? [];
    if (end === undefined || !this.#stderr.includes(this.#marker)) return;
    const output = Buffer.concat(this.#stdout).toString().slice(0, -end.length);
    this.#settle?.(code === '0' ? ok(output) : err(`exited with ${code}${this.#details(output)}`));
  }

  #details(output: string): string {
    const text = excerptOf(`${output}\n${this.stderr}`);
    return text === '' ? '' : `: ${text}`;
  }

  #abandon(reason: string): void {
    this.#generation++;
    this.#process?.signal('SIGKILL');
    this.#process = undefined;
    this.#settle?.(err(reason));
  }
}
