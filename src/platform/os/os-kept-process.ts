import { watch } from 'node:fs';
import type { FSWatcher } from 'node:fs';
import { open, readFile, stat, unlink } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';

import { emptyBytes } from '../../base/bytes.ts';
import { deferred } from '../../base/deferred.ts';
import type {
  KeptExit,
  KeptInput,
  KeptProcess,
  OutputChunk,
  OutputPosition,
  OutputStream,
} from '../processes.ts';
import { endDetachedInput, openDetachedInput } from './kept-input.ts';
import { isProcessAlive } from './process-stat.ts';
import { diskError, systemCode } from './system-errors.ts';

/**
 * How long to wait for output after the program exits. A daemon that left the process group may hold the pipe
 * open forever.
 */
const outputGraceMillis = 500;
/** The poll interval in the absence of file events, which detects a killed shim. */
const lookMillis = 5000;
/** The poll interval if the directory cannot be watched, for example because there are too many watches. */
const lookWithoutWatchMillis = 100;
const chunkBytes = 64 * 1024;

/** Reports changes in a directory, and also fires periodically as a fallback. */
export class FolderWatch {
  readonly #watcher: FSWatcher | undefined;
  readonly #timer: NodeJS.Timeout;

  /** `changed` receives the file name, or undefined if any file may have changed. */
  constructor(folder: string, changed: (name: string | undefined) => void) {
    try {
      this.#watcher = watch(folder, (_event, name) => changed(name ?? undefined));
      // The directory was removed. The code that removed it also closes this watch.
      this.#watcher.on('error', () => {});
    } catch (error) {
      if (!['ENOSPC', 'EMFILE', 'ENOSYS'].includes(systemCode(error))) throw error;
    }
    const everyMillis = this.#watcher === undefined ? lookWithoutWatchMillis : lookMillis;
    this.#timer = setInterval(() => changed(undefined), everyMillis);
  }

  close(): void {
    this.#watcher?.close();
    clearInterval(this.#timer);
  }
}

/** A launched program, observed through the files that its shim writes (see shim.ts). */
export class OsKeptProcess implements KeptProcess {
  readonly pid: number;
  readonly startId: string;
  readonly exited: Promise<KeptExit | undefined>;
  readonly #folder: string;
  readonly #watch: FolderWatch;
  readonly #streams = { stdout: new Segments('stdout'), stderr: new Segments('stderr') };
  readonly #exit = deferred<KeptExit | undefined>();
  readonly #complete = deferred<void>();
  #looking = false;
  #mustLook = false;
  #ended = false;
  #changed: () => void = () => {};

  constructor(folder: string, process: { readonly pid: number; readonly startId: string }) {
    this.pid = process.pid;
    this.startId = process.startId;
    this.exited = this.#exit.promise;
    this.#folder = folder;
    this.#watch = new FolderWatch(folder, (name) => {
      if (name === undefined || name.startsWith('std')) this.#changed();
      if (name === undefined || name === 'exit') void this.#lookForEnd();
      if (name === undefined || name.endsWith('.end')) void this.#lookForLastOutput();
    });
    void this.#lookForEnd();
  }

  read(stream: OutputStream, position: OutputPosition): Promise<OutputChunk> {
    return this.#streams[stream].read(this.#folder, position);
  }

  async discard(stream: OutputStream, position: OutputPosition): Promise<void> {
    for (let segment = position.segment - 1; segment >= 0; segment--) {
      const path = join(this.#folder, `${stream}.${segment}`);
      try {
        await unlink(path);
      } catch (error) {
        if (systemCode(error) === 'ENOENT') return;
        throw diskError(error, 'remove', path);
      }
    }
  }

  onOutput(changed: () => void): void {
    this.#changed = changed;
  }

  openInput(drained: () => void): Promise<KeptInput | undefined> {
    return openDetachedInput(this.#folder, drained);
  }

  release(): void {
    this.#watch.close();
    this.#changed = () => {};
    for (const stream of Object.values(this.#streams)) stream.release();
  }

  async #lookForEnd(): Promise<void> {
    this.#mustLook = true;
    if (this.#looking || this.#ended) return;
    this.#looking = true;
    let exit: KeptExit | undefined;
    let isAlive = true;
    while (this.#mustLook && exit === undefined && isAlive) {
      this.#mustLook = false;
      // Check liveness first. If the program is gone, its exit file exists already, appears shortly, or never
      // will.
      isAlive = await isProcessAlive(this.pid, this.startId);
      exit = await readExit(this.#folder);
    }
    if (exit === undefined && !isAlive) {
      await new Promise((resolve) => setTimeout(resolve, outputGraceMillis));
      exit = await readExit(this.#folder);
    }
    this.#looking = false;
    if (exit === undefined && isAlive) return;
    this.#ended = true;
    // The shim was killed before it could close stdin.
    if (exit === undefined) await endDetachedInput(this.#folder);
    const grace = setTimeout(() => this.#complete.resolve(), outputGraceMillis);
    void this.#lookForLastOutput();
    await this.#complete.promise;
    clearTimeout(grace);
    this.#exit.resolve(exit);
  }

  async #lookForLastOutput(): Promise<void> {
    if (!this.#ended) return;
    try {
      await Promise.all([stat(join(this.#folder, 'stdout.end')), stat(join(this.#folder, 'stderr.end'))]);
      this.#complete.resolve();
    } catch {
      // The output is not complete yet.
    }
  }
}

async function readExit(folder: string): Promise<KeptExit | undefined> {
  try {
    const path = join(folder, 'exit');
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
  #open: { readonly segment: number; readonly file: FileHandle; isWhole: boolean } | undefined;
  #isReading = false;
  #isReleased = false;

  constructor(stream: OutputStream) {
    this.#stream = stream;
  }

  async read(folder: string, position: OutputPosition): Promise<OutputChunk> {
    this.#isReading = true;
    try {
      return await this.#read(folder, position);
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

  async #read(folder: string, position: OutputPosition): Promise<OutputChunk> {
    const { segment, offset } = position;
    const pathOf = (number: number): string => join(folder, `${this.#stream}.${number}`);
    try {
      if (this.#open?.segment !== segment) {
        await this.#close();
        this.#open = { segment, file: await open(pathOf(segment), 'r'), isWhole: false };
      }
      const current = this.#open!;
      const buffer = new Uint8Array(chunkBytes);
      const { bytesRead } = await current.file.read(buffer, 0, chunkBytes, offset);
      const bytes = buffer.subarray(0, bytesRead);
      if (bytesRead === 0 && current.isWhole) {
        return { bytes, next: { segment: segment + 1, offset: 0 }, hasMore: true };
      }
      // A segment is final once the next one has data, so the following read reaches its end.
      current.isWhole ||= bytesRead < chunkBytes && (await sizeOf(pathOf(segment + 1))) > 0;
      const hasMore = bytesRead === chunkBytes || current.isWhole;
      return { bytes, next: { segment, offset: offset + bytesRead }, hasMore };
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return { bytes: emptyBytes, next: position, hasMore: false };
      throw diskError(error, 'read', pathOf(segment));
    }
  }

  async #close(): Promise<void> {
    const file = this.#open?.file;
    this.#open = undefined;
    await file?.close();
  }
}

/** Returns the file's size, or 0 if it does not exist. */
async function sizeOf(path: string): Promise<number> {
  try {
    return (await stat(path)).size;
  } catch {
    return 0;
  }
}
