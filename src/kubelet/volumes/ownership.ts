import type { Platform } from '../../platform/platform.ts';

const readMode = 0o440;
const writeMode = 0o660;
/** The setgid bit, so that new files inherit the group, and search permission for the owner and group. */
const folderMode = 0o2110;

/**
 * Applies fsGroup recursively to a volume. With `OnRootMismatch`, it does nothing if the volume's root
 * already has the group and mode.
 */
export async function giveToGroup(
  { disk, files }: Platform,
  path: string,
  group: number,
  options: { readonly readOnly: boolean; readonly policy?: string | undefined },
): Promise<void> {
  const bits = options.readOnly ? readMode : writeMode;
  const root = await files.describe(path, 'shown');
  const isGiven = root?.group === group && (root.mode & (bits | folderMode)) === (bits | folderMode);
  if (isGiven && options.policy === 'OnRootMismatch') return;
  const waiting = [path];
  for (let at = waiting.pop(); at !== undefined; at = waiting.pop()) {
    const found = await files.describe(at, 'shown');
    if (found === undefined || found.type === 'link') continue;
    const isFolder = found.type === 'directory';
    if (isFolder) for (const name of await disk.list(at)) waiting.push(`${at}/${name}`);
    await files.setAccess(at, { group, mode: found.mode | bits | (isFolder ? folderMode : 0) });
  }
}
