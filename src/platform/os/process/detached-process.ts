import { watch, writeFileSync } from 'node:fs';
import type { FSWatcher } from 'node:fs';
import { lstat, open, readdir, readFile, rm, stat } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';

import { emptyBytes } from '../../../base/bytes.ts';
import type {
  DetachedExit,
  DetachedInput,
  DetachedProcess,
  OutputChunk,
  OutputPosition,
  OutputStream,
} from '../../processes.ts';
import { endDetachedInput, openDetachedInput } from './detached-input.ts';
import { isProcessAlive } from './process-stat.ts';
import { closeWithOwner } from '../disk/owned-handles.ts';
import { diskError, systemCode } from '../system-errors.ts';

/**
 * How long to wait for output after the program exits. A daemon that left the process group may hold the pipe
 * open forever.
 */
const outputGraceMillis = 500;
/** The poll interval in the absence of file events, which detects a killed shim. */
const pollMillis = 5000;
/** The poll interval if the directory cannot be watched, for example because there are too many watches. */
const pollWithoutWatchMillis = 100;
const chunkBytes = 64 * 1024;
/** The shortest interval between two writes of the file `hold`. */
const holdEveryMillis = 500;

/** Reports changes in a directory, and also fires periodically as a fallback. */
export class DirectoryWatch {
  readonly #watcher: FSWatcher | undefined;
  readonly #timer: NodeJS.Timeout;

  /** `changed` receives the file name, or undefined if any file may have changed. */
  constructor(directory: string, changed: (name: string | undefined) => void) {
    try {
      this.#watcher = watch(directory, (_event, name) => changed(name ?? undefined));
      // The directory was removed. The code that removed it also closes this watch.
      this.#watcher.on('error', () => {});
    } catch (error) {
      if (!['ENOSPC', 'EMFILE', 'ENOSYS'].includes(systemCode(error))) throw error;
    }
    const everyMillis = this.#watcher === undefined ? pollWithoutWatchMillis : pollMillis;
    this.#timer = setInterval(() => changed(undefined), everyMillis);
  }

  close(): void {
    this.#watcher?.close();
    clearInterval(this.#timer);
  }
}

/** A launched program, observed through the files that its shim writes (see shim.ts). */
export class OsDetachedProcess implements DetachedProcess {
  readonly pid: number;
  readonly startId: string;
  readonly exited: Promise<DetachedExit | undefined>;
  readonly #directory: string;
  readonly #watch: DirectoryWatch;
  readonly #streams = { stdout: new Segments('stdout'), stderr: new Segments('stderr') };
  readonly #exit = Promise.withResolvers<DetachedExit | undefined>();
  readonly #complete = Promise.withResolvers<void>();
  #isChecking = false;
  #needsCheck = false;
  #ended = false;
  #heldAtMillis = -Infinity;
  #changed: () => void = () => {};

  constructor(directory: string, process: { readonly pid: number; readonly startId: string }) {
    this.pid = process.pid;
    this.startId = process.startId;
    this.exited = this.#exit.promise;
    this.#directory = directory;
    this.#watch = new DirectoryWatch(directory, (name) => {
      if (name === undefined || name.startsWith('std')) this.#changed();
      if (name === undefined || name === 'exit') void this.#checkExit();
      if (name === undefined || name.endsWith('.end')) void this.#checkOutputComplete();
    });
    void this.#checkExit();
  }

  read(stream: OutputStream, position: OutputPosition): Promise<OutputChunk> {
    return this.#streams[stream].read(this.#directory, position);
  }

  async discard(stream: OutputStream, position: OutputPosition): Promise<void> {
    try {
      for (const { segment } of await listSegments(this.#directory, stream))
        if (segment < position.segment)
          await rm(join(this.#directory, `${stream}.${segment}`), { force: true });
    } catch (error) {
      if (systemCode(error) !== 'ENOENT') throw diskError(error, 'remove', join(this.#directory, stream));
    }
  }

  hold(): void {
    const now = Math.floor(performance.now());
    if (now - this.#heldAtMillis < holdEveryMillis) return;
    this.#heldAtMillis = now;
    try {
      // The file is overwritten in place, so that the shim never finds it empty.
      writeFileSync(join(this.#directory, 'hold'), `${process.pid} ${now}\n`, { flag: 'r+' });
    } catch {
      // The shim then drops output instead of waiting, which `read` reports.
    }
  }

  onOutput(changed: () => void): void {
    this.#changed = changed;
    // The program may have written before now, and no further file event reports that output.
    changed();
  }

  openInput(drained: () => void): Promise<DetachedInput | undefined> {
    return openDetachedInput(this.#directory, drained);
  }

  release(): void {
    this.#watch.close();
    this.#changed = () => {};
    for (const stream of Object.values(this.#streams)) stream.release();
  }

  async #checkExit(): Promise<void> {
    this.#needsCheck = true;
    if (this.#isChecking || this.#ended) return;
    this.#isChecking = true;
    let exit: DetachedExit | undefined;
    let isAlive = true;
    while (this.#needsCheck && exit === undefined && isAlive) {
      this.#needsCheck = false;
      // Check liveness first. If the program is gone, its exit file exists already, appears shortly, or never
      // will.
      isAlive = isProcessAlive(this.pid, this.startId);
      exit = await readExit(this.#directory);
    }
    if (exit === undefined && !isAlive) {
      await new Promise((resolve) => setTimeout(resolve, outputGraceMillis));
      exit = await readExit(this.#directory);
    }
    this.#isChecking = false;
    if (exit === undefined && isAlive) return;
    this.#ended = true;
    // The shim was killed before it could close stdin.
    if (exit === undefined) await endDetachedInput(this.#directory);
    const grace = setTimeout(() => this.#complete.resolve(), outputGraceMillis);
    void this.#checkOutputComplete();
    await this.#complete.promise;
    clearTimeout(grace);
    this.#exit.resolve(exit);
  }

  async #checkOutputComplete(): Promise<void> {
    if (!this.#ended) return;
    try {
      const ends = await Promise.all(
        ['stdout.end', 'stderr.end'].map((end) => lstat(join(this.#directory, end))),
      );
      // The marker is a link until the stream of a shim that was taken over has ended.
      if (ends.every((end) => end.isFile())) this.#complete.resolve();
    } catch {
      // The output is not complete yet.
    }
  }
}

async function readExit(directory: string): Promise<DetachedExit | undefined> {
  try {
    const path = join(directory, 'exit');
    const text = await readFile(path, 'latin1');
    // Without a trailing newline, the file is still being written.
    if (!text.endsWith('\n')) return undefined;
    return { exitCode: Number(text), atMillis: (await stat(path)).mtimeMs };
  } catch {
    return undefined;
  }
}

/** Reads the segments of one output stream in order. */
class Segments {
  readonly #stream: OutputStream;
  #open: { readonly segment: number; readonly file: FileHandle; after?: OutputChunk | undefined } | undefined;
  #isReading = false;
  #isReleased = false;

  constructor(stream: OutputStream) {
    this.#stream = stream;
  }

  async read(directory: string, position: OutputPosition): Promise<OutputChunk> {
    this.#isReading = true;
    try {
      return await this.#read(directory, position);
    } finally {
      this.#isReading = false;
      if (this.#isReleased) await this.#close();
    }
  }

  /** Closes the open segment. A read that is in progress, or comes later, closes it when it is done. */
  release(): void {
    this.#isReleased = true;
    if (!this.#isReading) void this.#close();
  }

  async #read(directory: string, position: OutputPosition): Promise<OutputChunk> {
    const { segment, offset } = position;
    const path = join(directory, `${this.#stream}.${segment}`);
    try {
      if (this.#open?.segment !== segment) {
        await this.#close();
        const segments = await listSegments(directory, this.#stream);
        if (!segments.some((each) => each.segment === segment)) {
          const after = chunkAfter(segment, segments);
          return after
            ? { ...after, followsGap: true }
            : { bytes: emptyBytes, next: position, hasMore: false };
        }
        const file = await open(path, 'r');
        this.#open = { segment, file };
        closeWithOwner(this.#open, file);
      }
      const current = this.#open!;
      const buffer = new Uint8Array(chunkBytes);
      const { bytesRead } = await current.file.read(buffer, 0, chunkBytes, offset);
      if (bytesRead === 0 && current.after !== undefined) return current.after;
      // A segment is final once a later one exists, so the following read reaches its end.
      if (bytesRead < chunkBytes)
        current.after ??= chunkAfter(segment, await listSegments(directory, this.#stream));
      const hasMore = bytesRead === chunkBytes || current.after !== undefined;
      return { bytes: buffer.subarray(0, bytesRead), next: { segment, offset: offset + bytesRead }, hasMore };
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return { bytes: emptyBytes, next: position, hasMore: false };
      throw diskError(error, 'read', path);
    }
  }

  async #close(): Promise<void> {
    const file = this.#open?.file;
    this.#open = undefined;
    await file?.close();
  }
}

interface Segment {
  readonly segment: number;
  /** A segment that is not a file has no output (see `takeOverScript`). */
  readonly isFile: boolean;
}

/** Returns the chunk that leads to the first segment after `current`, if there is one yet. */
function chunkAfter(current: number, segments: readonly Segment[]): OutputChunk | undefined {
  const later = segments.filter(({ segment }) => segment > current);
  const index = later.findIndex(({ isFile }) => isFile);
  if (index < 0) return undefined;
  const { segment } = later[index]!;
  const followsGap = segment > current + 1 + index;
  return { bytes: emptyBytes, next: { segment, offset: 0 }, hasMore: true, followsGap };
}

/** Returns a stream's segments in order. */
async function listSegments(directory: string, stream: OutputStream): Promise<readonly Segment[]> {
  return (await readdir(directory, { withFileTypes: true }))
    .filter(({ name }) => name.startsWith(`${stream}.`))
    .map((entry) => ({ segment: Number(entry.name.slice(stream.length + 1)), isFile: entry.isFile() }))
    .filter(({ segment }) => Number.isInteger(segment))
    .toSorted((a, b) => a.segment - b.segment);
}
