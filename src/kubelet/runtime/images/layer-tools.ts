import { decodeUtf8 } from '../../../base/bytes.ts';
import { DiskError, ProcessError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ChildProcess } from '../../../platform/processes.ts';
import { listMountPoints } from '../isolation/mount-table.ts';

export interface LayerToolsOptions {
  /** The PATH on which tar, gzip, du and the other host programs are found. */
  readonly toolPath: string;
  readonly isRoot: boolean;
}

export interface ToolOptions {
  /** The program's standard input. If the iteration throws, the program is killed. */
  readonly input?: AsyncIterable<Uint8Array>;
  /** Kills the program when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

export interface ToolResult {
  readonly exitCode: number;
  readonly stdout: string;
  /** The first messages on standard error, joined into one line. */
  readonly stderr: string;
}

/** How much output is retained. The first error is usually the cause, so later ones are dropped. */
const outputLengthsMax = { stdout: 1024 * 1024, stderr: 1000 };

/**
 * Runs the host programs that create, measure and remove layer directories. They keep that work off the
 * agent's thread, and they handle file names that are not UTF-8.
 *
 * Without root, they run as root of a user namespace, because layers contain directories that their owner may
 * not read or write.
 */
export class LayerTools {
  readonly isRoot: boolean;
  readonly #platform: Pick<Platform, 'processes' | 'disk' | 'files'>;
  readonly #toolPath: string;

  constructor(
    platform: Pick<Platform, 'processes' | 'disk' | 'files'>,
    { toolPath, isRoot }: LayerToolsOptions,
  ) {
    this.#platform = platform;
    this.#toolPath = toolPath;
    this.isRoot = isRoot;
  }

  /** Runs a program until it exits. One that cannot be started has exit code 127, as in a shell. */
  async run(command: readonly [string, ...string[]], options: ToolOptions = {}): Promise<ToolResult> {
    const { input, signal } = options;
    const output = { stdout: '', stderr: '' };
    let drained = Promise.withResolvers<void>();
    let child: ChildProcess;
    try {
      child = await this.#platform.processes.spawn({
        command: this.isRoot ? command : ['unshare', '--user', '--map-root-user', ...command],
        environment: { PATH: this.#toolPath, LC_ALL: 'C' },
        workingDirectory: '/',
        output: (stream, bytes) => {
          const room = Math.max(0, outputLengthsMax[stream] - output[stream].length);
          output[stream] += decodeUtf8(bytes.subarray(0, room));
        },
        ...(input !== undefined && { interactive: { drained: () => drained.resolve() } }),
      });
    } catch (error) {
      if (!(error instanceof ProcessError)) throw error;
      return { exitCode: 127, stdout: '', stderr: error.message };
    }
    let hasExited = false;
    const exited = child.exited.finally(() => {
      hasExited = true;
      drained.resolve();
    });
    const kill = (): void => child.signal('SIGKILL');
    if (signal?.aborted === true) kill();
    signal?.addEventListener('abort', kill);
    try {
      for await (const chunk of input ?? []) {
        if (hasExited) break;
        drained = Promise.withResolvers();
        if (child.pipes?.write(chunk) === false) await drained.promise;
      }
      child.pipes?.end();
      const { exitCode } = await exited;
      return { exitCode, stdout: output.stdout, stderr: output.stderr.trim().split(/\n+/).join('; ') };
    } finally {
      signal?.removeEventListener('abort', kill);
      kill();
      await exited;
    }
  }

  /** Like `Disk.removeTree`, but also removes read-only directories and paths longer than PATH_MAX. */
  async removeTree(directory: string): Promise<void> {
    try {
      await this.#platform.disk.removeTree(directory);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      const { disk, files } = this.#platform;
      // rm would enter a bind mount of the same file system.
      if ((await listMountPoints(disk, await files.resolve(directory))).length > 0) throw error;
      const { exitCode } = await this.run(['rm', '-rf', '--one-file-system', '--', directory]);
      if (exitCode !== 0) throw error;
    }
  }
}
