import type { Disk } from '../../../platform/disk.ts';
import { readKernelFile } from './host-access.ts';

/** A line of /proc/self/mountinfo. */
export interface HostMount {
  /** The directory of the file system that is visible at `path`. */
  readonly root: string;
  readonly path: string;
  readonly type: string;
  /** The options of the file system, such as the controllers of a cgroup v1 hierarchy. */
  readonly options: readonly string[];
  /** The flags of this mount, such as `ro` and `nodev`. */
  readonly flags: readonly string[];
  readonly isShared: boolean;
  readonly isSlave: boolean;
}

/** Returns the agent's mounts. A later mount hides an earlier one at the same path. */
export async function readMountTable(disk: Disk): Promise<readonly HostMount[]> {
  const lines = ((await readKernelFile(disk, '/proc/self/mountinfo')) ?? '').split('\n');
  return lines
    .filter((line) => line !== '')
    .map((line) => {
      const [mount = '', filesystem = ''] = line.split(' - ');
      const [root = '', path = '', flags = '', ...tags] = mount.split(' ').slice(3);
      const [type = '', , options = ''] = filesystem.split(' ');
      return {
        root: unescapePath(root),
        path: unescapePath(path),
        type,
        options: options.split(','),
        flags: flags.split(','),
        isShared: tags.some((tag) => tag.startsWith('shared:')),
        isSlave: tags.some((tag) => tag.startsWith('master:')),
      };
    });
}

/** Returns the mount that contains `path`, which must be free of symbolic links. */
export function findMountOf(table: readonly HostMount[], path: string): HostMount | undefined {
  return table
    .filter((mount) => mount.path === '/' || `${path}/`.startsWith(`${mount.path}/`))
    .toSorted((a, b) => a.path.length - b.path.length)
    .at(-1);
}

function unescapePath(path: string): string {
  return path.replaceAll(/\\([0-7]{3})/g, (_escape, code: string) =>
    String.fromCodePoint(Number.parseInt(code, 8)),
  );
}
