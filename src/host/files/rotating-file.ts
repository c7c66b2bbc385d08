import { createReadStream, createWriteStream, existsSync, fstatSync, mkdirSync, openSync } from 'node:fs';
import { readdirSync, renameSync, rmSync } from 'node:fs';
import type { WriteStream } from 'node:fs';
import { dirname, join, parse } from 'node:path';
import { finished, pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';

export interface Rotation {
  /** Of one file. A text that is longer by itself has a file of its own. */
  readonly bytesMax: number;
  /** Old files that are kept, and for how many days. */
  readonly backupsMax: number;
  readonly daysMax: number;
  /** Whether old files become `.gz`. */
  readonly compresses: boolean;
}

/** An old file, as it was written or compressed; for a moment it may be there as both. */
export interface Backup {
  readonly name: string;
  /** As its name tells it: texts whose order is that of time. */
  readonly time: string;
}

const dayMillis = 86_400_000;
const compressed = '.gz';

/**
 * A log that only grows, until it is long enough: then it is put aside as `audit-2026-01-31T10-20-30.456.log` (in UTC) and begun
 * anew, and what is too old or too many goes. The names are those that tools for kube-apiserver's logs look for.
 */
export class RotatingFile {
  readonly #path: string;
  readonly #rotation: Rotation;
  readonly #fail: (error: Error) => never;
  #stream: WriteStream;
  #bytes = 0;
  /** Old files are compressed one after the other. */
  #compressed = Promise.resolve();

  /** `fail` hears of errors while writing. @throws whatever `fail` throws when the file cannot be opened */
  constructor(path: string, rotation: Rotation, fail: (error: Error) => never) {
    this.#path = path;
    this.#rotation = rotation;
    this.#fail = fail;
    this.#stream = this.#attempt(() => {
      mkdirSync(dirname(path), { recursive: true });
      this.#removeOld();
      return this.#open();
    });
    this.#compressSoon();
  }

  write(text: string): void {
    const length = Buffer.byteLength(text);
    if (this.#bytes > 0 && this.#bytes + length > this.#rotation.bytesMax)
      this.#attempt(() => this.#rotate());
    this.#bytes += length;
    this.#stream.write(text);
  }

  /** Opened at once: a file that is renamed before it is there would be lost. */
  #open(): WriteStream {
    const fd = openSync(this.#path, 'a', 0o600);
    this.#bytes = fstatSync(fd).size;
    return createWriteStream(this.#path, { fd }).on('error', this.#fail);
  }

  #rotate(): void {
    let millis = Date.now();
    while (existsSync(this.#backupPath(millis))) millis++;
    // Somebody else may have put it away.
    if (existsSync(this.#path)) renameSync(this.#path, this.#backupPath(millis));
    // What still waits to be written goes where its file went.
    const written = finished(this.#stream.end());
    this.#stream = this.#open();
    this.#removeOld();
    this.#compressSoon(written);
  }

  #backupPath(millis: number): string {
    const { dir, name, ext } = parse(this.#path);
    return join(dir, `${name}-${timeText(millis)}${ext}`);
  }

  #removeOld(): void {
    const { backupsMax, daysMax } = this.#rotation;
    const oldest = timeText(Math.max(0, Date.now() - daysMax * dayMillis));
    const backups = backupsOf(this.#path);
    const times = [...new Set(backups.map(({ time }) => time))].toSorted().toReversed();
    const kept = new Set(times.filter((time, index) => index < backupsMax && time >= oldest));
    for (const { name, time } of backups) if (!kept.has(time)) this.#remove(name);
  }

  /** All old files that are not yet, once `written`: one of an earlier life, too. */
  #compressSoon(written: Promise<void> = Promise.resolve()): void {
    if (!this.#rotation.compresses) return;
    const work = async (): Promise<void> => {
      await written;
      for (const { name } of backupsOf(this.#path))
        if (!name.endsWith(compressed)) await this.#compress(name);
    };
    this.#compressed = this.#compressed.then(work).catch(this.#fail);
  }

  async #compress(name: string): Promise<void> {
    const path = join(dirname(this.#path), name);
    // It may have become too old meanwhile.
    if (!existsSync(path)) return;
    const source = createReadStream(path, { fd: openSync(path, 'r') });
    await pipeline(source, createGzip(), createWriteStream(path + compressed, { mode: 0o600 }));
    this.#remove(name);
  }

  #remove(name: string): void {
    rmSync(join(dirname(this.#path), name), { force: true });
  }

  #attempt<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      return this.#fail(error as Error);
    }
  }
}

/** What was put aside of the log at `path`. In no order. */
export function backupsOf(path: string): readonly Backup[] {
  const own = parse(path);
  return readdirSync(dirname(path)).flatMap((name) => {
    const plain = name.endsWith(compressed) ? name.slice(0, -compressed.length) : name;
    if (!plain.startsWith(`${own.name}-`) || !plain.endsWith(own.ext)) return [];
    const time = plain.slice(own.name.length + 1, plain.length - own.ext.length);
    return /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}$/.test(time) ? [{ name, time }] : [];
  });
}

/** UTC, fit for names of files. */
function timeText(millis: number): string {
  return new Date(millis).toISOString().slice(0, -1).replaceAll(':', '-');
}
