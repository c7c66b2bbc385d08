/** The system calls for files, which all runtimes share. Nothing here reaches a real or simulated disk. */

import { emptyBytes } from '../../../src/base/bytes.ts';
import { sum } from '../../../src/base/lists.ts';
import type { OutputStream } from '../../../src/platform/processes.ts';
import { parentOf, type GuestFile, type GuestFiles } from './guest-files.ts';
import type { GuestEnvironment } from './guest.ts';

/** The values of Linux. */
export const openFlags = { O_WRONLY: 1, O_RDWR: 2, O_CREAT: 64, O_EXCL: 128, O_TRUNC: 512, O_APPEND: 1024 };
const { O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND } = openFlags;
const fileTypes = { pipe: 0o010_000, directory: 0o040_000, file: 0o100_000 };

const writtenBytesMax = 64 * 2 ** 20;
const writtenFilesMax = 4096;
const openFilesMax = 4096;

/** Where a write to each device goes. The first three are open at the start. */
const devices = new Map<string, OutputStream | undefined>([
  ['/dev/null', undefined],
  ['/dev/stdout', 'stdout'],
  ['/dev/stderr', 'stderr'],
  ['/dev/termination-log', 'stderr'],
]);

export class FileError extends Error {
  readonly code: string;

  constructor(code: string, target: string | number) {
    super(`${code}: ${code === 'ENOENT' ? 'no such file or directory' : 'cannot use the file'} '${target}'`);
    this.code = code;
  }
}

interface OpenFile {
  readonly path: string;
  /** It outlives the removal of its path, and an update of its mount. */
  readonly file: GuestFile;
  readonly flags: number;
  position: number;
}

interface Runtime {
  write(stream: OutputStream, bytes: Uint8Array): void;
  /** Returns a read-only file that only this runtime has. */
  fileAt(path: string): Uint8Array | undefined;
  /** Reports whether the runtime looks for a path by itself, so that its absence is not worth a note. */
  isOptional?(path: string): boolean;
}

/** Paths are absolute and normalized, and a target is a path or a descriptor. Each call can throw a FileError. */
export class FileCalls {
  readonly #environment: Pick<GuestEnvironment, 'clock' | 'deny'>;
  readonly #files: GuestFiles;
  readonly #runtime: Runtime;
  readonly #open = new Map<number, OpenFile>();
  #nextDescriptor = 0;

  constructor(environment: Pick<GuestEnvironment, 'files' | 'clock' | 'deny'>, runtime: Runtime) {
    this.#environment = environment;
    this.#files = environment.files;
    this.#runtime = runtime;
    for (const path of [...devices.keys()].slice(0, 3)) this.open(path, O_RDWR);
  }

  find(path: string): GuestFile | undefined {
    if (devices.has(path)) return { content: emptyBytes, mode: 0o600, modifiedMillis: 0 };
    const content = this.#runtime.fileAt(path);
    return this.#files.find(path) ?? (content && { content, mode: 0o444, modifiedMillis: 0 });
  }

  stat(target: string | number) {
    const { path, file } = this.#resolve(target);
    const type = devices.has(path) ? 'pipe' : file.content === undefined ? 'directory' : 'file';
    return {
      mode: fileTypes[type] | file.mode,
      size: file.content?.length ?? 0,
      mtimeMs: file.modifiedMillis,
      isFile: () => type === 'file',
      isDirectory: () => type === 'directory',
      isSymbolicLink: () => false,
    };
  }

  /** Returns a file that the program wants to read. A missing one is reported, because its image may have it. */
  require(path: string): GuestFile {
    const file = this.find(path);
    if (file !== undefined) return file;
    if (this.#runtime.isOptional?.(path) !== true && !this.#files.isOptional(path))
      this.#environment.deny(`read the file ${path}`);
    throw new FileError('ENOENT', path);
  }

  open(path: string, flags: number, mode = 0o666): number {
    if (this.#open.size >= openFilesMax) throw new FileError('EMFILE', path);
    if (flags & O_CREAT && (flags & O_EXCL || this.find(path) === undefined))
      this.create(path, mode, emptyBytes);
    const file = this.require(path);
    if (flags & (O_WRONLY | O_RDWR) && !devices.has(path))
      this.truncate(path, flags & O_TRUNC ? 0 : (file.content?.length ?? 0));
    this.#open.set(this.#nextDescriptor, { path, file, flags, position: 0 });
    return this.#nextDescriptor++;
  }

  close(descriptor: number): void {
    if (!this.#open.delete(descriptor)) throw new FileError('EBADF', descriptor);
  }

  /** Without `at`, it advances the file's position, as `write` does. */
  read(descriptor: number, buffer: Uint8Array, at?: number): number {
    const open = this.#resolve(descriptor);
    if (open.flags & O_WRONLY) throw new FileError('EBADF', open.path);
    const bytes = open.file.content?.subarray(at ?? open.position).subarray(0, buffer.length);
    if (bytes === undefined) throw new FileError('EISDIR', open.path);
    buffer.set(bytes);
    if (at === undefined) open.position += bytes.length;
    return bytes.length;
  }

  write(descriptor: number, bytes: Uint8Array, at?: number): number {
    const open = this.#resolve(descriptor);
    const { path, file, flags } = open;
    if (!(flags & (O_WRONLY | O_RDWR))) throw new FileError('EBADF', path);
    const stream = devices.get(path);
    if (stream !== undefined) this.#runtime.write(stream, bytes);
    if (devices.has(path)) return bytes.length;
    const { length } = file.content!;
    const start = flags & O_APPEND ? length : (at ?? open.position);
    this.truncate(descriptor, Math.max(length, start + bytes.length));
    file.content!.set(bytes, start);
    if (at === undefined) open.position = start + bytes.length;
    return bytes.length;
  }

  truncate(target: string | number, length = 0): void {
    const file = this.changeable(target);
    const { content } = file;
    if (content === undefined || length < 0) throw new FileError(content ? 'EINVAL' : 'EISDIR', target);
    const all = new Set([
      ...this.#files.written.values(),
      ...[...this.#open.values()].map((one) => one.file),
    ]);
    const usedBytes = sum([...all].map((one) => one.content?.length ?? 0));
    if (length > content.length && usedBytes + length - content.length > writtenBytesMax)
      this.#deny('ENOSPC', target, `write more than ${writtenBytesMax / 2 ** 20} MiB of files`);
    // The spare capacity keeps a series of appends from copying the file each time.
    const fits = length >= content.length && length <= content.buffer.byteLength;
    file.content = new Uint8Array(fits ? content.buffer : new ArrayBuffer(2 * length), 0, length);
    if (!fits) file.content.set(content.subarray(0, length));
    file.modifiedMillis = this.#environment.clock.wallMillis();
  }

  /** Without `content`, it creates a directory. */
  create(path: string, mode: number, content?: Uint8Array): void {
    if (this.find(path) !== undefined) throw new FileError('EEXIST', path);
    this.#requirePlace(path);
    if (this.#files.written.size >= writtenFilesMax)
      this.#deny('ENOSPC', path, `create more than ${writtenFilesMax} files`);
    const modifiedMillis = this.#environment.clock.wallMillis();
    this.#files.written.set(path, { content, mode: mode & 0o755, modifiedMillis });
  }

  remove(path: string, isDirectory: boolean): void {
    if ((this.changeable(path).content === undefined) !== isDirectory)
      throw new FileError(isDirectory ? 'ENOTDIR' : 'EISDIR', path);
    if (this.#files.list(path).length > 0) throw new FileError('ENOTEMPTY', path);
    if (!this.#files.written.delete(path)) throw new FileError('EBUSY', path);
  }

  rename(from: string, to: string): void {
    const { written } = this.#files;
    const { content } = this.changeable(from);
    this.#requirePlace(to);
    if (from === to) return;
    if (to.startsWith(`${from}/`) || !written.has(from)) throw new FileError('EINVAL', from);
    if (this.find(to) !== undefined) this.remove(to, content === undefined);
    for (const [path, file] of [...written].filter(([one]) => `${one}/`.startsWith(`${from}/`))) {
      written.delete(path);
      written.set(to + path.slice(from.length), file);
    }
  }

  /** Returns a file whose attributes the caller may set. */
  changeable(target: string | number): GuestFile {
    const { path, file } = this.#resolve(target);
    if (!this.#files.isWritable(path)) this.#deny('EROFS', path, `write the file ${path}`);
    return file;
  }

  #requirePlace(path: string): void {
    if (!this.#files.isWritable(path)) this.#deny('EROFS', path, `write the file ${path}`);
    if (!this.stat(parentOf(path)).isDirectory()) throw new FileError('ENOTDIR', path);
  }

  #resolve(target: string | number): OpenFile {
    if (typeof target === 'number') {
      if (!this.#open.has(target)) throw new FileError('EBADF', target);
      return this.#open.get(target)!;
    }
    const file = this.find(target);
    if (file === undefined) throw new FileError('ENOENT', target);
    return { path: target, file, flags: 0, position: 0 };
  }

  #deny(code: string, target: string | number, attempt: string): never {
    this.#environment.deny(attempt);
    throw new FileError(code, target);
  }
}
