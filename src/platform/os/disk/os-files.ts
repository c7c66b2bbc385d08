import { chmod, lchown, lstat, readdir, realpath, rmdir, stat, statfs, symlink } from 'node:fs/promises';
import type { Stats } from 'node:fs';

import type { DiskSpace, DiskUsage, FileAccess, FileInfo, Files, FileType } from '../../files.ts';
import { diskError, systemCode } from '../system-errors.ts';

/** The unit of `st_blocks`, regardless of the file system's block size. */
const blockBytes = 512;
const modeBits = 0o7777;

/** File metadata, links and disk space on this host. */
export class OsFiles implements Files {
  async describe(path: string, links: 'followed' | 'shown' = 'followed'): Promise<FileInfo | undefined> {
    try {
      const found = await (links === 'shown' ? lstat(path) : stat(path));
      return { type: typeOf(found), mode: found.mode & modeBits, user: found.uid, group: found.gid };
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return undefined;
      throw diskError(error, 'stat', path);
    }
  }

  makeLink(path: string, target: string): Promise<void> {
    return attempt('create symlink', path, () => symlink(target, path));
  }

  resolve(path: string): Promise<string> {
    return attempt('resolve', path, () => realpath(path));
  }

  setAccess(path: string, { mode, user, group }: Partial<FileAccess>): Promise<void> {
    return attempt('change permissions of', path, async () => {
      if ((await lstat(path)).isSymbolicLink()) return;
      // Change the owner first, because that clears setuid and setgid.
      if (user !== undefined || group !== undefined) await lchown(path, user ?? -1, group ?? -1);
      if (mode !== undefined) await chmod(path, mode);
    });
  }

  removeDirectory(path: string): Promise<void> {
    return attempt('remove directory', path, () => rmdir(path));
  }

  usage(directory: string): Promise<DiskUsage> {
    return attempt('measure', directory, async () => {
      let bytes = 0;
      let files = 0;
      const waiting = [directory];
      for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
        try {
          const found = await lstat(path);
          bytes += found.blocks * blockBytes;
          files++;
          if (found.isDirectory()) for (const name of await readdir(path)) waiting.push(`${path}/${name}`);
        } catch (error) {
          if (systemCode(error) !== 'ENOENT' || path === directory) throw error;
        }
      }
      return { bytes, files };
    });
  }

  space(directory: string): Promise<DiskSpace> {
    return attempt('stat the file system of', directory, async () => {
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

async function attempt<T>(action: string, path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw diskError(error, action, path);
  }
}

function typeOf(found: Stats): FileType {
  if (found.isDirectory()) return 'directory';
  if (found.isSymbolicLink()) return 'link';
  if (found.isSocket()) return 'socket';
  if (found.isFIFO()) return 'pipe';
  if (found.isCharacterDevice()) return 'character-device';
  return found.isBlockDevice() ? 'block-device' : 'file';
}
