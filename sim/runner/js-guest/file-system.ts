import fs from 'node:fs';
import { posix } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';

import { FileCalls, FileError, openFlags } from '../../cluster/guests/file-calls.ts';
import { createFileWatchers } from './file-watchers.ts';
import { toHostPath } from './guest-paths.ts';
import type { Lifecycle, Operation } from './lifecycle.ts';
import type { ProgramFiles } from './program-files.ts';
import type { Timers } from './timers.ts';

interface Settings {
  readonly encoding?: BufferEncoding | null;
  readonly flag?: string;
  readonly flags?: string;
  readonly mode?: number;
  readonly recursive?: boolean;
  readonly force?: boolean;
}
type Options = BufferEncoding | Settings | undefined;

const { O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND } = openFlags;
const flagLetters: Readonly<Record<string, number>> = {
  w: O_CREAT | O_TRUNC,
  a: O_CREAT | O_APPEND,
  x: O_EXCL,
};

function flagsOf(text: string | number): number {
  if (typeof text === 'number') return text;
  const access = text.includes('+') ? O_RDWR : text.includes('r') ? 0 : O_WRONLY;
  return [...text].reduce((flags, letter) => flags | (flagLetters[letter] ?? 0), access);
}

function settingsOf(options: Options): Settings {
  return typeof options === 'string' ? { encoding: options } : (options ?? {});
}

/** Returns `node:fs` with the guest's files. The functions that it lacks are denied. */
export function createFileSystem(
  life: Lifecycle,
  program: ProgramFiles,
  timers: Timers,
): Record<string, unknown> {
  const { files, random } = life.environment;
  const calls = new FileCalls(life.environment, {
    write: (stream, bytes) => life.write(stream, Buffer.from(bytes).toString()),
    fileAt: (path) => program.manifest(toHostPath(path)),
  });
  const pathOf = (path: unknown): string =>
    posix.resolve('/', path instanceof URL ? fileURLToPath(path, { windows: false }) : String(path));
  const exists = (path: string): boolean => calls.find(path) !== undefined || program.has(toHostPath(path));
  const open = (path: unknown, flags: string | number = 'r', mode?: number): number =>
    calls.open(pathOf(path), flagsOf(flags), mode);
  const withFile = <T>(target: unknown, { flag, mode }: Settings, use: (descriptor: number) => T): T => {
    const descriptor = typeof target === 'number' ? target : open(target, flag, mode);
    try {
      return use(descriptor);
    } finally {
      if (descriptor !== target) calls.close(descriptor);
    }
  };
  const writeFile = (target: unknown, data: string | Uint8Array, options?: Options): void => {
    const settings = { flag: 'w', ...settingsOf(options) };
    const bytes = typeof data === 'string' ? Buffer.from(data, settings.encoding ?? 'utf8') : data;
    withFile(target, settings, (descriptor) => calls.write(descriptor, bytes));
  };
  const readFile = (target: unknown, options?: Options): Buffer | string =>
    withFile(target, {}, (descriptor) => {
      const buffer = Buffer.alloc(calls.stat(descriptor).size);
      const content = buffer.subarray(0, calls.read(descriptor, buffer));
      const { encoding } = settingsOf(options);
      return encoding ? content.toString(encoding) : content;
    });
  const stat = (target: unknown, options?: { readonly throwIfNoEntry?: boolean }): object | undefined => {
    const path = pathOf(target);
    if (options?.throwIfNoEntry === false && !exists(path)) return undefined;
    // The program's modules exist, but cannot be read.
    const isModule = calls.find(path) === undefined && exists(path);
    const status = isModule ? { ...calls.stat('/dev/null'), isFile: () => true } : calls.stat(path);
    return { ...status, mtime: new Date(status.mtimeMs) };
  };
  const mkdir = (target: unknown, { recursive, mode = 0o777 }: Settings = {}): void => {
    const path = pathOf(target);
    if (recursive && calls.find(path) !== undefined && calls.stat(path).isDirectory()) return;
    if (recursive) mkdir(posix.dirname(path), { recursive, mode });
    calls.create(path, mode);
  };
  const rm = (target: unknown, { recursive = false, force }: Settings = {}): void => {
    const path = pathOf(target);
    if (force && !exists(path)) return;
    if (recursive) for (const name of files.list(path)) rm(posix.join(path, name), { recursive });
    calls.remove(path, recursive && calls.stat(path).isDirectory());
  };
  const operations: Readonly<Record<string, Operation>> = {
    readFile,
    stat,
    lstat: stat,
    access: (target: unknown) => void stat(target),
    realpath: (target: unknown) => stat(target) && pathOf(target),
    readdir(target: unknown, options?: { readonly withFileTypes?: boolean }) {
      const path = pathOf(target);
      const names = files.list(path);
      if (calls.require(path).content !== undefined) throw new FileError('ENOTDIR', path);
      return options?.withFileTypes
        ? names.map((name) => ({ name, ...calls.stat(posix.join(path, name)) }))
        : names;
    },
    open,
    close: (descriptor: number) => calls.close(descriptor),
    write: (descriptor: number, data: string | Uint8Array, offset?: number, length?: number, at?: number) =>
      typeof data === 'string'
        ? calls.write(descriptor, Buffer.from(data), typeof offset === 'number' ? offset : undefined)
        : calls.write(descriptor, data.subarray(offset).subarray(0, length), at ?? undefined),
    writeFile,
    appendFile: (target: unknown, data: string, options: Options) =>
      writeFile(target, data, { flag: 'a', ...settingsOf(options) }),
    copyFile: (from: unknown, to: unknown) => writeFile(to, readFile(from)),
    mkdir,
    mkdtemp(prefix: string) {
      const path = prefix + Buffer.from(random.bytes(3)).toString('hex');
      mkdir(path, { mode: 0o700 });
      return path;
    },
    rm,
    rmdir: (target: unknown) => calls.remove(pathOf(target), true),
    unlink: (target: unknown) => rm(target),
    rename: (from: unknown, to: unknown) => calls.rename(pathOf(from), pathOf(to)),
    chmod: (target: unknown, mode: number) => void (calls.changeable(pathOf(target)).mode = mode),
    fsync: () => {},
  };

  const module: Record<string, unknown> = {
    ...fs.constants,
    constants: fs.constants,
    Stats: fs.Stats,
    Dirent: fs.Dirent,
  };
  const promises: Record<string, unknown> = { constants: fs.constants };
  const denyWith = (name: string) =>
    function (path: unknown): never {
      return life.denyAndThrow(`use the file ${String(path)} through fs.${name}`);
    };
  for (const name of Object.keys(fs)) if (!(name in module)) module[name] = denyWith(name);
  for (const name of Object.keys(fs.promises)) promises[name] ??= denyWith(name);
  for (const [name, operation] of Object.entries(operations)) {
    const callback = life.withCallback(operation);
    module[`${name}Sync`] = operation;
    module[name] = callback;
    promises[name] = (...args: unknown[]) =>
      new Promise((resolve, reject) =>
        callback(...args, (error: unknown, result: unknown) => (error ? reject(error) : resolve(result))),
      );
  }
  return Object.assign(module, {
    promises: { ...promises, open: denyWith('promises.open') },
    existsSync: (target: unknown) => exists(pathOf(target)),
    createReadStream: (target: unknown, options?: Options) => Readable.from([readFile(target, options)]),
    createWriteStream(target: unknown, options?: Options) {
      const write = life.withCallback(writeFile);
      return new Writable({
        construct: (done) => void write(target, '', { flag: settingsOf(options).flags ?? 'w' }, done),
        write: (chunk, _encoding, done) => void write(target, chunk, { flag: 'a' }, done),
      });
    },
    ...createFileWatchers(files, timers, {
      pathOf,
      stat: (path) => stat(path, { throwIfNoEntry: false }),
      requireExists: (path) => void (exists(path) || calls.require(path)),
    }),
  });
}
