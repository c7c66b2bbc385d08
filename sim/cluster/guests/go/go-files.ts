/** The objects through which Go's package syscall uses a guest's files and writes its output. */

import { encodeUtf8 } from '../../../../src/base/bytes.ts';
import { pathNames } from '../../../../src/base/paths.ts';
import type { OutputStream } from '../../../../src/platform/processes.ts';
import { FileCalls, FileError, openFlags } from '../file-calls.ts';
import type { GuestEnvironment } from '../guest.ts';

type Callback = (error: { readonly code: string } | null, result?: unknown) => void;

const directoryFlag = 65_536;
const unusedStatus = { dev: 0, ino: 0, nlink: 1, uid: 0, gid: 0, rdev: 0, blksize: 0, blocks: 0 };

/** The files that the standard library and client-go look for by themselves. */
const optionalFiles =
  /^\/(etc\/(resolv\.conf|nsswitch\.conf|services|protocols|mime\.types|(apache2?|httpd)\/|ssl\/|pki\/)|usr\/(local\/)?share\/mime\/)|\/(zoneinfo|locale\/TZ|\.kube)[/.]/;

/** Every container has this file. Go needs it to listen on `localhost`. */
const hostsFile = encodeUtf8('127.0.0.1 localhost\n');

/** `isExpected` reports whether the standard library is opening a path for its own purposes. */
export function goFileSystem(
  environment: GuestEnvironment,
  write: (stream: OutputStream, bytes: Uint8Array) => void,
  isExpected: (path: string) => boolean,
) {
  const calls = new FileCalls(environment, {
    write,
    fileAt: (path) => (path === '/etc/hosts' ? hostsFile : undefined),
    isOptional: (path) => isExpected(path) || optionalFiles.test(path),
  });
  let directory = '/';
  const resolve = (path: string): string =>
    `/${pathNames(path.startsWith('/') ? path : `${directory}/${path}`).join('/')}`;
  const link = (_target: string, path: string): never => {
    environment.deny(`create the link ${path}`);
    throw new FileError('EPERM', path);
  };
  // Each also has a variant for descriptors, such as `fstat`, and one for links, such as `lstat`.
  const attributes = Object.entries({
    stat: (target: string) => ({ ...unusedStatus, atimeMs: 0, ctimeMs: 0, ...calls.stat(target) }),
    chmod: (target: string, mode: number): void => void (calls.changeable(target).mode = mode),
    chown: (target: string) => void calls.changeable(target),
    truncate: (target: string, length: number) => calls.truncate(target, length),
  }).flatMap(([name, run]) => ['', 'f', 'l'].map((prefix) => [prefix + name, run] as const));
  const operations: Record<string, (...args: never[]) => unknown> = {
    ...Object.fromEntries(attributes),
    open: calls.open.bind(calls),
    close: calls.close.bind(calls),
    mkdir: calls.create.bind(calls),
    rename: calls.rename.bind(calls),
    read: (descriptor, buffer, _offset, _length, at) => calls.read(descriptor, buffer, at ?? undefined),
    write: (descriptor, buffer, _offset, _length, at) => calls.write(descriptor, buffer, at ?? undefined),
    unlink: (path) => calls.remove(path, false),
    rmdir: (path) => calls.remove(path, true),
    utimes: (path, _accessed, seconds) => void (calls.changeable(path).modifiedMillis = seconds * 1000),
    readdir: (path) => environment.files.list(path),
    readlink(path) {
      throw new FileError(calls.find(path) === undefined ? 'ENOENT' : 'EINVAL', path);
    },
    link,
    symlink: link,
    fsync: () => {},
  };
  const fs: Record<string, unknown> = { constants: { ...openFlags, O_DIRECTORY: directoryFlag } };
  for (const [name, run] of Object.entries(operations)) {
    fs[name] = (...args: unknown[]) => {
      const done = args.pop() as Callback;
      try {
        done(null, run(...(args.map((one) => (typeof one === 'string' ? resolve(one) : one)) as never[])));
      } catch (error) {
        if (!(error instanceof FileError)) throw error;
        done({ code: error.code });
      }
    };
  }
  const chdir = (path: string): FileError | undefined => {
    const file = calls.find(resolve(path));
    if (file === undefined) environment.deny(`change its working directory to ${path}`);
    if (file === undefined || file.content !== undefined)
      return new FileError(file ? 'ENOTDIR' : 'ENOENT', path);
    directory = resolve(path);
    return undefined;
  };
  return { fs, resolve, chdir, cwd: () => directory };
}
