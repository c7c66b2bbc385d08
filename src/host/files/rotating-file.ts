import { createReadStream, createWriteStream, existsSync, fstatSync, mkdirSync, openSync } from 'node:fs';
import { readdirSync, renameSync, rmSync } from 'node:fs';
import type { WriteStream } from 'node:fs';
import { dirname, join, parse } from 'node:path';
import { finished, pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';

export interface Rotation {
  /** Maximum size of one file. A single write that is larger gets a file of its own. */
  readonly bytesMax: number;
  /** Maximum number of backups, and their maximum age in days. */
  readonly backupsMax: number;
  readonly daysMax: number;
  /** Whether backups are compressed with gzip. */
  readonly compresses: boolean;
}

/** A rotated file. During compression, the plain and the compressed file briefly both exist. */
export interface Backup {
  readonly name: string;
  /** The timestamp in the file name. These strings sort chronologically. */
  readonly time: string;
}

const dayMillis = 86_400_000;
const gzipSuffix = '.gz';

/**
 * An append-only log with size-based rotation. A full file is renamed with a UTC timestamp, as in
 * `audit-2026-01-31T10-20-30.456.log`, and backups beyond the count or age limit are deleted. The names match
 * those of kube-apiserver, so that existing tools find them.
 */
export class RotatingFile {
  readonly #path: string;
  readonly #rotation: Rotation;
  readonly #fail: (error: Error) => never;
  #stream: WriteStream;
  #bytes = 0;
  /** Tail of the promise chain that compresses backups one at a time. */
  #compression = Promise.resolve();

  /**
   * Opens the log. `fail` is called for every I/O error and must throw, including if the file cannot be
   * opened.
   */
  constructor(path: string, rotation: Rotation, fail: (error: Error) => never) {
    this.#path = path;
    this.#rotation = rotation;
    this.#fail = fail;
    this.#stream = this.#attempt(() => {
      mkdirSync(dirname(path), { recursive: true });
      this.#removeOld();
      return this.#open();
    });
    this.#scheduleCompression();
  }

  write(text: string): void {
    const length = Buffer.byteLength(text);
    if (this.#bytes > 0 && this.#bytes + length > this.#rotation.bytesMax)
      this.#attempt(() => this.#rotate());
    this.#bytes += length;
    this.#stream.write(text);
  }

  /** Opens the file synchronously, so that it exists before a rotation can try to rename it. */
  #open(): WriteStream {
    const fd = openSync(this.#path, 'a', 0o600);
    this.#bytes = fstatSync(fd).size;
    return createWriteStream(this.#path, { fd }).on('error', this.#fail);
  }

  #rotate(): void {
    let millis = Date.now();
    while (existsSync(this.#backupPath(millis))) millis++;
    // An external tool may already have moved the file.
    if (existsSync(this.#path)) renameSync(this.#path, this.#backupPath(millis));
    // Buffered writes still go to the renamed file, through its open descriptor.
    const written = finished(this.#stream.end());
    this.#stream = this.#open();
    this.#removeOld();
    this.#scheduleCompression(written);
  }

  #backupPath(millis: number): string {
    const { dir, name, ext } = parse(this.#path);
    return join(dir, `${name}-${timeText(millis)}${ext}`);
  }

  #removeOld(): void {
    const { backupsMax, daysMax } = this.#rotation;
    const oldest = timeText(Math.max(0, Date.now() - daysMax * dayMillis));
    const backups = listBackups(this.#path);
    const times = [...new Set(backups.map(({ time }) => time))].toSorted().toReversed();
    const retained = new Set(times.filter((time, index) => index < backupsMax && time >= oldest));
    for (const { name, time } of backups) if (!retained.has(time)) this.#remove(name);
  }

  /**
   * Once `written` resolves, compresses all uncompressed backups, including those left by an earlier process.
   */
  #scheduleCompression(written: Promise<void> = Promise.resolve()): void {
    if (!this.#rotation.compresses) return;
    const work = async (): Promise<void> => {
      await written;
      for (const { name } of listBackups(this.#path))
        if (!name.endsWith(gzipSuffix)) await this.#compress(name);
    };
    this.#compression = this.#compression.then(work).catch(this.#fail);
  }

  async #compress(name: string): Promise<void> {
    const path = join(dirname(this.#path), name);
    // The retention limits may have deleted the backup in the meantime.
    if (!existsSync(path)) return;
    const source = createReadStream(path, { fd: openSync(path, 'r') });
    await pipeline(source, createGzip(), createWriteStream(path + gzipSuffix, { mode: 0o600 }));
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

/** Lists the backups of the log at `path`, in no particular order. */
export function listBackups(path: string): readonly Backup[] {
  const logPath = parse(path);
  return readdirSync(dirname(path)).flatMap((name) => {
    const plain = name.endsWith(gzipSuffix) ? name.slice(0, -gzipSuffix.length) : name;
    if (!plain.startsWith(`${logPath.name}-`) || !plain.endsWith(logPath.ext)) return [];
    const time = plain.slice(logPath.name.length + 1, plain.length - logPath.ext.length);
    return /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}$/.test(time) ? [{ name, time }] : [];
  });
}

/** Formats a time in UTC for use in a file name. */
function timeText(millis: number): string {
  return new Date(millis).toISOString().slice(0, -1).replaceAll(':', '-');
}
