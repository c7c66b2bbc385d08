import type { Disk } from '../../../platform/disk.ts';
import { readKernelFile } from './host-access.ts';

/** A line of /proc/self/mountinfo. */
export interface HostMount {
  readonly id: string;
  readonly parentId: string;
  /** The file system's device, as `MAJOR:MINOR`. */
  readonly device: string;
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
  return parseMountTable((await readKernelFile(disk, '/proc/self/mountinfo')) ?? '');
}

export function parseMountTable(text: string): readonly HostMount[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const [mount = '', filesystem = ''] = line.split(' - ');
      const [id = '', parentId = '', device = '', root = '', path = '', flags = '', ...tags] =
        mount.split(' ');
      const [type = '', , options = ''] = filesystem.split(' ');
      return {
        id,
        parentId,
        device,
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
  const candidates = table
    .filter((mount) => mount.path === '/' || isWithin(path, mount.path))
    .toSorted((a, b) => a.path.length - b.path.length);
  const childOf = ({ id }: HostMount): HostMount | undefined =>
    candidates.find((mount) => mount.parentId === id && mount.id !== id);
  // Of two mounts with one parent, that with the shorter path hides the other.
  let found: HostMount | undefined;
  for (let next = candidates[0]; next !== undefined; next = childOf(next)) found = next;
  return found;
}

/** Returns the mount points at or below `directory`, oldest first. It must be free of symbolic links. */
export async function listMountPoints(disk: Disk, directory: string): Promise<readonly string[]> {
  return (await readMountTable(disk)).map(({ path }) => path).filter((path) => isWithin(path, directory));
}

export function isWithin(path: string, directory: string): boolean {
  return `${path}/`.startsWith(`${directory}/`);
}

function unescapePath(path: string): string {
  return path.replaceAll(/\\([0-7]{3})/g, (_escape, code: string) =>
    String.fromCodePoint(Number.parseInt(code, 8)),
  );
}
