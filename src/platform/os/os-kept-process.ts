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
import { endKeptInput, openKeptInput } from './kept-input.ts';
import { isProcessAlive } from './process-stat.ts';
import { diskError, systemCode } from './system-errors.ts';

/** How long output is awaited after the program's end: a daemon that has left its group may hold the pipe for ever. */
const outputGraceMillis = 500;
/** How often the folder is looked at although the system told of no change: somebody may have killed the shim. */
const lookMillis = 5000;
/** The same where the system tells of no changes (too many watches). */
const lookWithoutWatchMillis = 100;
const chunkBytes = 64 * 1024;

/** Tells of changes in one folder; at the latest after `lookMillis`. */
export class FolderWatch {
  readonly #watcher: FSWatcher | undefined;
  readonly #timer: NodeJS.Timeout;

  /** `changed` gets the name of the file, or undefined for "anything". */
  constructor(folder: string, changed: (name: string | undefined) => void) {
    try {
      this.#watcher = watch(folder, (_event, name) => changed(name ?? undefined));
      // The folder was removed: whoever did that releases this, too.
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

/** A launched program, seen through the folder that its shim fills (shim.ts). */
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
    return openKeptInput(this.#folder, drained);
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
      // Asked first: a program that is gone has had its end written down, or will have within a moment, or never.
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
    // Its shim was killed, and could not do it.
    if (exit === undefined) await endKeptInput(this.#folder);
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
      // Not yet.
    }
  }
}

async function readExit(folder: string): Promise<KeptExit | undefined> {
  try {
    const path = join(folder, 'exit');
    const text = await readFile(path, 'latin1');
    // Without the line's end it is being written.
    if (!text.endsWith('\n')) return undefined;
    return { exitCode: Number(text), atMillis: (await stat(path)).mtimeMs };
  } catch {
    return undefined;
  }
}

/** One stream's output, read in order. */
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
      // Nothing is written to a segment once the next one has something: what is read after this is its last.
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

/** 0 when there is no such file. */
async function sizeOf(path: string): Promise<number> {
  try {
    return (await stat(path)).size;
  } catch {
    return 0;
  }
}
