import { concatBytes, decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { Containment } from '../../platform/containment.ts';
import type { Disk, DiskFile } from '../../platform/disk.ts';
import { DiskError } from '../../platform/errors.ts';
import type { LastingErrors } from '../../platform/lasting-errors.ts';
import type { Logger } from '../../platform/logger.ts';
import type { DetachedProcess, OutputPosition, OutputStream } from '../../platform/processes.ts';
import { containFailure } from '../failures.ts';
import {
  listIfExists,
  openEmpty,
  openIfExists,
  readFileIfExists,
  removeIfExists,
  writeFileAtomically,
} from './files.ts';
import { logFileMode, rotatedPath, rotationsOf } from './log-files.ts';
import { formatLogEntry, LineSplitter } from './log-format.ts';
import type { LogPiece } from './log-format.ts';
import { recountLog } from './log-recount.ts';
import { OutputTap } from './output-tap.ts';

export interface LogBounds {
  /** A log file is rotated when it exceeds this size. */
  readonly fileBytesMax: number;
  /** The number of files to retain, including the current one. */
  readonly filesMax: number;
  /** Longer lines are split into partial entries. */
  readonly lineBytesMax: number;
}

const fileBytesDefault = defineLimit('kubelet.log-file-bytes', 10 * 1024 * 1024, [64, 1024]);
const filesDefault = defineLimit('kubelet.log-files', 5, [2, 3]);
const lineBytesDefault = defineLimit('kubelet.log-line-bytes', 16 * 1024, [4, 64]);

/** The kubelet's containerLogMaxSize and containerLogMaxFiles. */
export const defaultLogBounds: LogBounds = {
  get fileBytesMax() {
    return fileBytesDefault.value;
  },
  get filesMax() {
    return filesDefault.value;
  },
  get lineBytesMax() {
    return lineBytesDefault.value;
  },
};

export interface ContainerLogOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly containment: Containment;
  readonly lastingErrors?: LastingErrors | undefined;
  readonly bounds: LogBounds;
  /** The absolute path of the directory that holds the log file. */
  readonly directory: string;
  readonly name: string;
  /** The directory of `position.json`, which exists for as long as the process's spooled output does. */
  readonly positionDirectory: string;
  /** The process whose output is logged. */
  readonly program: DetachedProcess;
}

/**
 * A checkpoint up to which the output is in the log. Later progress is recovered from the log itself, so most
 * containers never need a checkpoint.
 */
interface StoredPosition extends Record<OutputStream, OutputPosition> {
  /** The size of the log file at the checkpoint. */
  readonly logBytes: number;
  /** If the checkpoint was written for a rotation, the number that the file was about to get. */
  readonly rotation?: number;
}

/** The state from which an opened log continues. */
interface LogState extends StoredPosition {
  readonly file?: DiskFile;
  readonly rotations: number;
}

const streams = ['stdout', 'stderr'] as const;
const startPosition: OutputPosition = { segment: 0, offset: 0 };
/** The delay before retrying a failed disk write. */
const retryMillis = 1000;
/** The interval at which the process is made to wait for a slow attached client. */
const holdEveryMillis = 1000;
const gapNotice = 'drydock: output was dropped here, because the agent was down or the disk was full';

/**
 * Copies a container's output from the shim's spool into the log file, in the CRI log format.
 *
 * Invariants:
 * - L1: Each byte of output appears in the log exactly once, whenever this process is killed, because the log
 *   itself shows how much has been copied. Where the shim has dropped output, the log has `gapNotice` instead.
 * - L2: Spooled output is discarded only after a later position has been persisted.
 *
 * Log lines are not synced. A power loss also kills the container, and may lose its last lines.
 */
export class ContainerLog {
  readonly tap = new OutputTap();
  readonly #options: ContainerLogOptions;
  readonly #splitters: Readonly<Record<OutputStream, LineSplitter>>;
  readonly #positions: Record<OutputStream, OutputPosition>;
  /** Created when the first line is written. */
  #file: DiskFile | undefined;
  #sizeBytes: number;
  #rotations: number;
  #isRotating = false;
  #hasMore = false;
  #copying: Promise<void> | undefined;
  #released = false;
  #isClosing = false;
  /** True once `close` has read all output. A later read would open files that nothing closes. */
  #isDrained = false;
  #closed = false;

  /** Starts the log of a newly launched process. */
  static begin(options: ContainerLogOptions): ContainerLog {
    return new ContainerLog(options, {
      logBytes: 0,
      stdout: startPosition,
      stderr: startPosition,
      rotations: 0,
    });
  }

  /** Resumes the log where the previous agent process stopped. */
  static async resume(options: ContainerLogOptions): Promise<ContainerLog> {
    const { disk, directory, name, positionDirectory } = options;
    const rotations = rotationsOf(name, await listIfExists(disk, directory)).at(-1) ?? 0;
    const bytes = await readFileIfExists(disk, `${positionDirectory}/position.json`);
    const stored: StoredPosition =
      bytes === undefined
        ? { logBytes: 0, stdout: startPosition, stderr: startPosition }
        : (JSON.parse(decodeUtf8(bytes)) as StoredPosition);
    const isRotated = stored.rotation !== undefined && stored.rotation <= rotations;
    const file = await openIfExists(disk, `${directory}/${name}`, 'update');
    if (file === undefined) return new ContainerLog(options, { ...stored, logBytes: 0, rotations });
    let counted: Awaited<ReturnType<typeof recountLog>>;
    try {
      counted = await recountLog(file, isRotated ? 0 : stored.logBytes);
      // The last line may be torn.
      await file.truncate(counted.endBytes);
    } catch (error) {
      await file.close();
      throw error;
    }
    const [stdout, stderr] = streams.map((stream) => advance(stored[stream], counted[stream]));
    return new ContainerLog(options, {
      file,
      rotations,
      logBytes: counted.endBytes,
      stdout: stdout!,
      stderr: stderr!,
    });
  }

  private constructor(options: ContainerLogOptions, state: LogState) {
    this.#options = options;
    this.#file = state.file;
    this.#sizeBytes = state.logBytes;
    this.#rotations = state.rotations;
    this.#positions = { stdout: state.stdout, stderr: state.stderr };
    const { lineBytesMax } = options.bounds;
    this.#splitters = { stdout: new LineSplitter(lineBytesMax), stderr: new LineSplitter(lineBytesMax) };
    options.program.onOutput(() => {
      if (!this.#isDrained) void this.#copy();
    });
  }

  /** The number of rotations so far. */
  get rotations(): number {
    return this.#rotations;
  }

  /** True during a rotation, when file names are changing and readers cannot rely on them. */
  get isRotating(): boolean {
    return this.#isRotating;
  }

  /** True once the last line has been written. */
  get closed(): boolean {
    return this.#closed;
  }

  /** Copies the remaining output of a process that has exited, and closes the log. */
  async close(): Promise<void> {
    this.#isClosing = true;
    this.tap.end();
    await this.#copy();
    this.#isDrained = true;
    await this.#copying;
    if (this.#released) return;
    // A last line without a newline is a partial entry, so that readers get exactly the bytes that were
    // written.
    const last = streams.flatMap((stream) => {
      const piece = this.#splitters[stream].finish();
      return piece === undefined ? [] : [{ stream, pieces: [{ content: piece, partial: true }] }];
    });
    for (const { stream, pieces } of last) await this.#write(stream, pieces);
    await this.#file?.close();
    this.#closed = true;
  }

  /** Stops copying, and leaves the remaining output to the next agent process. */
  async release(): Promise<void> {
    this.#released = true;
    this.tap.end();
    await this.#copying;
    if (!this.#closed) await this.#file?.close();
  }

  /** Copies all available output, including any that arrives in the meantime. */
  #copy(): Promise<void> {
    this.#hasMore = true;
    this.#copying ??= this.#copyAll().finally(() => {
      this.#copying = undefined;
    });
    return this.#copying;
  }

  async #copyAll(): Promise<void> {
    while (this.#hasMore && !this.#released) {
      this.#hasMore = false;
      for (const stream of streams) {
        try {
          while (!this.#released && (await this.#copyChunk(stream)));
        } catch (error) {
          // The next notification of output makes another attempt.
          const { logger, directory } = this.#options;
          const problem = containFailure(this.#options, 'background-task', error, { task: 'container log' });
          logger.warn('failed to copy container output to its log', { directory, stream, problem });
        }
      }
    }
  }

  /** Copies one chunk and reports whether more output is available. */
  async #copyChunk(stream: OutputStream): Promise<boolean> {
    const { program } = this.#options;
    if (this.tap.mustWait) await this.#waitForClients();
    program.hold();
    const position = this.#positions[stream];
    const { bytes, next, hasMore, followsGap } = await program.read(stream, position);
    const splitter = this.#splitters[stream];
    const pieces = splitter.push(bytes);
    const isNextSegment = next.segment > position.segment;
    if (isNextSegment) {
      // Split lines at segment boundaries, so that a position always lies within one segment.
      const rest = splitter.finish();
      if (rest !== undefined) pieces.push({ content: rest, partial: true });
    }
    if (followsGap === true) {
      // After a crash, the notice counts as output of the segment before the gap, which has no more output.
      pieces.push({ content: encodeUtf8(gapNotice), partial: false });
      this.tap.write('stderr', encodeUtf8(`${gapNotice}\n`));
    }
    await this.#write(stream, pieces);
    this.tap.write(stream, bytes);
    this.#positions[stream] = next;
    if (isNextSegment) {
      await this.#retryOnDiskError(async () => {
        await this.#storePosition();
        await program.discard(stream, next);
      });
    }
    if (this.#isFull) await this.#retryOnDiskError(() => this.#rotate());
    return hasMore;
  }

  /** Waits until every attached client can take more output, so that none of it is dropped. */
  async #waitForClients(): Promise<void> {
    const { clock, program } = this.#options;
    let timer: Timer | undefined;
    const hold = (): void => {
      program.hold();
      timer = clock.setTimer(holdEveryMillis, hold);
    };
    hold();
    await this.tap.whenReady();
    timer?.cancel();
  }

  async #write(stream: OutputStream, pieces: readonly LogPiece[]): Promise<void> {
    if (pieces.length === 0) return;
    const timeMillis = this.#options.clock.wallMillis();
    const bytes = concatBytes(pieces.map((piece) => formatLogEntry({ timeMillis, stream, ...piece })));
    await this.#retryOnDiskError(async () => {
      this.#file ??= await this.#create();
      await this.#file.write(this.#sizeBytes, bytes);
      this.#sizeBytes += bytes.length;
    });
  }

  /** Creates the current file, and its directory if an operator has deleted that to free space. */
  async #create(): Promise<DiskFile> {
    const { disk, directory, name } = this.#options;
    const open = (): Promise<DiskFile> => openEmpty(disk, `${directory}/${name}`, logFileMode);
    try {
      return await open();
    } catch (error) {
      ignoreMissing(error);
      await disk.makeDirectory(directory);
      return await open();
    }
  }

  /** Retries `work` after disk errors until it succeeds, the process exits or the log is released. */
  async #retryOnDiskError(work: () => Promise<void>): Promise<void> {
    const { clock, logger } = this.#options;
    while (!this.#released) {
      try {
        return await work();
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        const problem = { code: error.code, problem: error.message };
        if (this.#isClosing) {
          // Give up, because freeing disk space may depend on this container's exit.
          logger.error('failed to write container log, dropping its last lines', problem);
          return;
        }
        this.#options.lastingErrors?.publish({
          component: 'container logs',
          object: this.#options.directory,
          cause: error.message,
          lifetimeMillis: 3 * retryMillis,
        });
        logger.warn('failed to write container log, retrying', { ...problem, retryMillis });
        await clock.sleep(retryMillis);
      }
    }
  }

  get #isFull(): boolean {
    return this.#sizeBytes > this.#options.bounds.fileBytesMax;
  }

  /** Rotates the log file. Safe to retry after a failure at any step. */
  async #rotate(): Promise<void> {
    const { disk, directory, name, bounds } = this.#options;
    const path = `${directory}/${name}`;
    this.#isRotating = true;
    try {
      if (this.#isFull) {
        await this.#storePosition(this.#rotations + 1);
        await disk.rename(path, rotatedPath(path, this.#rotations + 1)).catch(ignoreMissing);
        const old = this.#file;
        this.#file = undefined;
        this.#sizeBytes = 0;
        this.#rotations++;
        await old?.close();
      }
      this.#file ??= await this.#create();
    } finally {
      this.#isRotating = false;
    }
    // More than one file is too old if the agent has restarted with a lower limit.
    for (let old = this.#rotations - bounds.filesMax + 1; old > 0; old--) {
      if (!(await disk.exists(rotatedPath(path, old)))) break;
      await removeIfExists(disk, rotatedPath(path, old));
    }
  }

  async #storePosition(rotation?: number): Promise<void> {
    const [stdout, stderr] = streams.map((stream) =>
      advance(this.#positions[stream], -this.#splitters[stream].restBytes),
    );
    const position: StoredPosition = {
      logBytes: this.#sizeBytes,
      stdout: stdout!,
      stderr: stderr!,
      ...(rotation !== undefined && { rotation }),
    };
    const { disk, positionDirectory } = this.#options;
    await writeFileAtomically(disk, positionDirectory, 'position.json', encodeUtf8(JSON.stringify(position)));
  }
}

function ignoreMissing(error: unknown): void {
  if (!(error instanceof DiskError) || error.code !== 'ENOENT') throw error;
}

function advance({ segment, offset }: OutputPosition, bytes: number): OutputPosition {
  return { segment, offset: offset + bytes };
}
