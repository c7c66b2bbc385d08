import { DiskError } from '../../platform/errors.ts';
import type { PinnedFile } from '../../platform/files.ts';
import type { Platform } from '../../platform/platform.ts';

const readMode = 0o440;
const writeMode = 0o660;
/** The setgid bit, so that new files inherit the group, and search permission for the owner and group. */
const directoryMode = 0o2110;

/**
 * Applies fsGroup recursively to a volume. With `OnRootMismatch`, it does nothing if the volume's root
 * already has the group and mode. The root changes last, so that an interrupted change is repeated.
 */
export async function applyFsGroup(
  { disk, files }: Platform,
  path: string,
  group: number,
  options: { readonly readOnly: boolean; readonly policy?: string | undefined },
): Promise<void> {
  const bits = options.readOnly ? readMode : writeMode;
  const resolved = await files.resolve(path);
  const root = await files.describe(resolved);
  const rootMatches =
    root?.group === group && (root.mode & (bits | directoryMode)) === (bits | directoryMode);
  if (rootMatches && options.policy === 'OnRootMismatch') return;
  const change = (file: PinnedFile): Promise<void> =>
    file.setAccess({ group, mode: file.mode | bits | (file.type === 'directory' ? directoryMode : 0) });
  const pending = [resolved];
  while (pending.length > 0) {
    const at = pending.pop()!;
    try {
      // A running container can replace any directory with a link to the node's files (V4 in volume.ts).
      await files.withPinned(at, async (file) => {
        if (file.type === 'directory')
          for (const name of await disk.list(file.path)) pending.push(`${at}/${name}`);
        if (at !== resolved) await change(file);
      });
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'ENOENT') throw error;
    }
  }
  await files.withPinned(resolved, change);
}
