import {
  chmod,
  chown,
  lchown,
  lstat,
  open,
  readdir,
  readlink,
  realpath,
  rmdir,
  stat,
  statfs,
  symlink,
} from 'node:fs/promises';
import { constants, watch } from 'node:fs';
import type { BigIntStats, Stats } from 'node:fs';
import { dirname } from 'node:path';

import { DiskError } from '../../errors.ts';
import type { DiskSpace, DiskUsage, FileAccess, FileInfo, Files, FileType, PinnedFile } from '../../files.ts';
import { diskError, onDisk, systemCode } from '../system-errors.ts';
import { decodeName, encodePath } from './file-names.ts';

/** The unit of `st_blocks`, regardless of the file system's block size. */
const blockBytes = 512;
const modeBits = 0o7777;
/** Linux's O_PATH, which refers to a file of any type without opening it. */
const pathOnly = 0o10000000;

/** File metadata, links and disk space on this host. */
export class OsFiles implements Files {
  async describe(path: string, links: 'followed' | 'shown' = 'followed'): Promise<FileInfo | undefined> {
    try {
      const found = await (links === 'shown' ? lstat(path) : stat(path));
      return infoOf(found);
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return undefined;
      throw diskError(error, 'stat', path);
    }
  }

  watch(directory: string, changed: () => void): (() => void) | undefined {
    try {
      const watcher = watch(directory, changed).on('error', changed);
      return () => watcher.close();
    } catch {
      return undefined;
    }
  }

  makeLink(path: string, target: string): Promise<void> {
    return onDisk('create symlink', path, () => symlink(target, path));
  }

  resolve(path: string): Promise<string> {
    return onDisk('resolve', path, () => realpath(path));
  }

  setAccess(path: string, { mode, user, group }: Partial<FileAccess>): Promise<void> {
    return onDisk('change permissions of', path, async () => {
      if ((await lstat(path)).isSymbolicLink()) return;
      // Change the owner first, because that clears setuid and setgid.
      if (user !== undefined || group !== undefined) await lchown(path, user ?? -1, group ?? -1);
      if (mode !== undefined) await chmod(path, mode);
    });
  }

  async withPinned<T>(path: string, work: (file: PinnedFile) => Promise<T>): Promise<T> {
    const moved = (): DiskError =>
      new DiskError('ENOENT', path, `cannot open ${path}: it was moved, or a parent is a symbolic link`);
    if (process.platform !== 'linux') {
      if ((await this.resolve(dirname(path))) !== dirname(path)) throw moved();
      return await work(pinnedFile(path, await onDisk('stat', path, () => lstat(path, { bigint: true }))));
    }
    const bytes = encodePath(path);
    await using handle = await onDisk('open', path, () => open(bytes, pathOnly | constants.O_NOFOLLOW));
    const link = `/proc/${process.pid}/fd/${handle.fd}`;
    const [actual, found] = await onDisk('stat', path, () =>
      Promise.all([readlink(link, 'buffer'), handle.stat({ bigint: true })]),
    );
    if (!actual.equals(bytes)) throw moved();
    return await work(pinnedFile(bytes.toString(), found, link));
  }

  removeDirectory(path: string): Promise<void> {
    return onDisk('remove directory', path, () => rmdir(path));
  }

  usage(directory: string): Promise<DiskUsage> {
    return onDisk('measure', directory, async () => {
      let bytes = 0;
      let files = 0;
      const waiting = [directory];
      for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
        try {
          const found = await lstat(encodePath(path));
          bytes += found.blocks * blockBytes;
          files++;
          if (found.isDirectory())
            for (const name of await readdir(encodePath(path), 'buffer'))
              waiting.push(`${path}/${decodeName(name)}`);
        } catch (error) {
          if (systemCode(error) !== 'ENOENT' || path === directory) throw error;
        }
      }
      return { bytes, files };
    });
  }

  space(directory: string): Promise<DiskSpace> {
    return onDisk('stat the file system of', directory, async () => {
      const { bsize, blocks, bavail, files, ffree } = await statfs(directory);
      return {
        totalBytes: bsize * blocks,
        freeBytes: bsize * bavail,
        totalFiles: files,
        freeFiles: ffree,
      };
    });
  }
}

function pinnedFile(name: string, found: BigIntStats, path = name): PinnedFile {
  return {
    ...infoOf(found),
    path,
    identity: `${found.dev}:${found.ino}`,
    setAccess: ({ mode, user, group }) =>
      onDisk('change permissions of', name, async () => {
        if (found.isSymbolicLink()) return;
        if (user !== undefined || group !== undefined) await chown(path, user ?? -1, group ?? -1);
        if (mode !== undefined) await chmod(path, mode);
      }),
  };
}

function infoOf(found: Stats | BigIntStats): FileInfo {
  const { mode, uid, gid } = found;
  return { type: typeOf(found), mode: Number(mode) & modeBits, user: Number(uid), group: Number(gid) };
}

function typeOf(found: Stats | BigIntStats): FileType {
  if (found.isDirectory()) return 'directory';
  if (found.isSymbolicLink()) return 'link';
  if (found.isSocket()) return 'socket';
  if (found.isFIFO()) return 'pipe';
  if (found.isCharacterDevice()) return 'character-device';
  return found.isBlockDevice() ? 'block-device' : 'file';
}
