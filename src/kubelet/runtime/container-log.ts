import { concatBytes, decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Containment } from '../../platform/containment.ts';
import type { Disk, DiskFile } from '../../platform/disk.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Logger } from '../../platform/logger.ts';
import type { KeptProcess, OutputPosition, OutputStream } from '../../platform/processes.ts';
import { containFailure } from '../failures.ts';
import { listIfThere, openEmpty, openIfThere, readWhole, removeIfThere, replaceWhole } from './files.ts';
import { rotatedPath, rotationsOf } from './log-files.ts';
import { formatLogEntry, LineSplitter } from './log-format.ts';
import type { LogPiece } from './log-format.ts';
import { recountLog } from './log-recount.ts';
import { OutputTap } from './output-tap.ts';

export interface LogBounds {
  /** A file that has grown beyond this is renamed, and a new one begun. */
  readonly fileBytesMax: number;
  /** With the one that is written. */
  readonly filesMax: number;
  /** A longer line is written in partial pieces. */
  readonly lineBytesMax: number;
}

/** The kubelet's containerLogMaxSize and containerLogMaxFiles. */
export const defaultLogBounds: LogBounds = {
  fileBytesMax: 10 * 1024 * 1024,
  filesMax: 5,
  lineBytesMax: 16 * 1024,
};

export interface ContainerLogOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly containment: Containment;
  readonly bounds: LogBounds;
  /** Where the log file is; absolute. */
  readonly directory: string;
  readonly name: string;
  /** Where `position.json` is, for as long as the program's output is. */
  readonly positionDirectory: string;
  /** Whose output it is. */
  readonly program: KeptProcess;
}

/** Up to here the output is in the log. What came after is counted in the log itself: most containers never need one. */
interface StoredPosition extends Record<OutputStream, OutputPosition> {
  /** How long the log file was. */
  readonly logBytes: number;
  /** The number that the file was then about to get. */
  readonly rotation?: number;
}

/** Where a log that is opened goes on. */
interface LogState extends StoredPosition {
  readonly file?: DiskFile;
  readonly rotations: number;
}

const streams = ['stdout', 'stderr'] as const;
const beginning: OutputPosition = { segment: 0, offset: 0 };
/** How long output waits when the disk does not take it. */
const retryMillis = 1000;

/**
 * Brings a container's output from where its shim keeps it into the log file, in CRI's format.
 *
 * Invariants
 *   L1  Each byte of output is in the log once, whenever this process was killed: the log tells how much of it has been taken.
 *   L2  Output is given back only after the position behind it was written down.
 *
 * Log lines are not synced: power loss ends the container, too, and may take its last words.
 */
export class ContainerLog {
  readonly tap = new OutputTap();
  readonly #options: ContainerLogOptions;
  readonly #splitters: Readonly<Record<OutputStream, LineSplitter>>;
  readonly #positions: Record<OutputStream, OutputPosition>;
  /** Made with the first line. */
  #file: DiskFile | undefined;
  #sizeBytes: number;
  #rotations: number;
  #isRotating = false;
  #hasMore = false;
  #taking: Promise<void> | undefined;
  #released = false;
  #isEnding = false;
  /** True once `close` has read all output. A later read would open files that nothing closes. */
  #isDrained = false;
  #closed = false;

  /** Of a program that has just been launched. */
  static begin(options: ContainerLogOptions): ContainerLog {
    return new ContainerLog(options, { logBytes: 0, stdout: beginning, stderr: beginning, rotations: 0 });
  }

  /** Goes on where an earlier life was stopped. */
  static async resume(options: ContainerLogOptions): Promise<ContainerLog> {
    const { disk, directory, name, positionDirectory } = options;
    const rotations = rotationsOf(name, await listIfThere(disk, directory)).at(-1) ?? 0;
    const bytes = await readWhole(disk, `${positionDirectory}/position.json`);
    const stored: StoredPosition =
      bytes === undefined
        ? { logBytes: 0, stdout: beginning, stderr: beginning }
        : (JSON.parse(decodeUtf8(bytes)) as StoredPosition);
    const isRotated = stored.rotation !== undefined && stored.rotation <= rotations;
    const file = await openIfThere(disk, `${directory}/${name}`, 'update');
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
      if (!this.#isDrained) void this.#take();
    });
  }

  /** How often the file was begun anew. */
  get rotations(): number {
    return this.#rotations;
  }

  /** While true, nobody can say which file is which. */
  get isRotating(): boolean {
    return this.#isRotating;
  }

  /** True when the last line is in the file. */
  get closed(): boolean {
    return this.#closed;
  }

  /** Takes what is left of a program that has ended. */
  async close(): Promise<void> {
    this.#isEnding = true;
    this.tap.end();
    await this.#take();
    this.#isDrained = true;
    await this.#taking;
    if (this.#released) return;
    // A last line without a newline is a partial entry, so that readers get exactly the bytes that were written.
    const last = streams.flatMap((stream) => {
      const piece = this.#splitters[stream].finish();
      return piece === undefined ? [] : [{ stream, pieces: [{ content: piece, partial: true }] }];
    });
    for (const { stream, pieces } of last) await this.#write(stream, pieces);
    await this.#file?.close();
    this.#closed = true;
  }

  /** Leaves the rest of the output to a later life. */
  async release(): Promise<void> {
    this.#released = true;
    this.tap.end();
    await this.#taking;
    if (!this.#closed) await this.#file?.close();
  }

  /** Takes what there is, and what comes in the meantime. */
  #take(): Promise<void> {
    this.#hasMore = true;
    this.#taking ??= this.#takeAll().finally(() => {
      this.#taking = undefined;
    });
    return this.#taking;
  }

  async #takeAll(): Promise<void> {
    while (this.#hasMore && !this.#released) {
      this.#hasMore = false;
      for (const stream of streams) {
        try {
          while (!this.#released && (await this.#takeChunk(stream)));
        } catch (error) {
          // The next notification of output makes another attempt.
          const { logger, directory } = this.#options;
          const problem = containFailure(this.#options, 'background-task', error, { task: 'container log' });
          logger.warn('failed to copy container output to its log', { directory, stream, problem });
        }
      }
    }
  }

  /** Whether there is more already. */
  async #takeChunk(stream: OutputStream): Promise<boolean> {
    const { program } = this.#options;
    if (this.tap.mustWait) await this.tap.whenReady();
    const position = this.#positions[stream];
    const { bytes, next, hasMore } = await program.read(stream, position);
    const splitter = this.#splitters[stream];
    const pieces = splitter.push(bytes);
    const isNextSegment = next.segment > position.segment;
    if (isNextSegment) {
      // No line reaches from one segment into the next, so that a position can be told in one of them.
      const rest = splitter.finish();
      if (rest !== undefined) pieces.push({ content: rest, partial: true });
    }
    await this.#write(stream, pieces);
    this.tap.write(stream, bytes);
    this.#positions[stream] = next;
    if (isNextSegment) {
      await this.#insist(async () => {
        await this.#storePosition();
        await program.discard(stream, next);
      });
    }
    if (this.#isFull) await this.#insist(() => this.#rotate());
    return hasMore;
  }

  async #write(stream: OutputStream, pieces: readonly LogPiece[]): Promise<void> {
    if (pieces.length === 0) return;
    const { clock, disk, directory, name } = this.#options;
    const timeMillis = clock.wallMillis();
    const bytes = concatBytes(pieces.map((piece) => formatLogEntry({ timeMillis, stream, ...piece })));
    await this.#insist(async () => {
      this.#file ??= await openEmpty(disk, `${directory}/${name}`);
      await this.#file.write(this.#sizeBytes, bytes);
      this.#sizeBytes += bytes.length;
    });
  }

  /** Does `work` again and again until the disk takes it, or the program has ended. */
  async #insist(work: () => Promise<void>): Promise<void> {
    const { clock, logger } = this.#options;
    while (!this.#released) {
      try {
        return await work();
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        const problem = { code: error.code, problem: error.message };
        if (this.#isEnding) {
          // Whoever frees the disk may wait for this container's end.
          logger.error('container log cannot be written: its last lines are lost', problem);
          return;
        }
        // The program waits in the end, rather than go on without its log.
        logger.warn('container log cannot be written, will try again', { ...problem, retryMillis });
        await clock.sleep(retryMillis);
      }
    }
  }

  get #isFull(): boolean {
    return this.#sizeBytes > this.#options.bounds.fileBytesMax;
  }

  /** May be done again after it has failed at any step. */
  async #rotate(): Promise<void> {
    const { disk, directory, name, bounds } = this.#options;
    const path = `${directory}/${name}`;
    this.#isRotating = true;
    try {
      if (this.#isFull) {
        await this.#storePosition(this.#rotations + 1);
        await disk.rename(path, rotatedPath(path, this.#rotations + 1));
        const old = this.#file;
        this.#file = undefined;
        this.#sizeBytes = 0;
        this.#rotations++;
        await old?.close();
      }
      this.#file ??= await openEmpty(disk, path);
    } finally {
      this.#isRotating = false;
    }
    const oldest = this.#rotations - bounds.filesMax + 1;
    if (oldest > 0) await removeIfThere(disk, rotatedPath(path, oldest));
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
    await replaceWhole(disk, positionDirectory, 'position.json', encodeUtf8(JSON.stringify(position)));
  }
}

function advance({ segment, offset }: OutputPosition, bytes: number): OutputPosition {
  return { segment, offset: offset + bytes };
}
