import type { Platform } from '../../platform/platform.ts';

const readMode = 0o440;
const writeMode = 0o660;
/** The setgid bit, so that new files inherit the group, and search permission for the owner and group. */
const directoryMode = 0o2110;

/**
 * Applies fsGroup recursively to a volume. With `OnRootMismatch`, it does nothing if the volume's root
 * already has the group and mode.
 */
export async function applyFsGroup(
  { disk, files }: Platform,
  path: string,
  group: number,
  options: { readonly readOnly: boolean; readonly policy?: string | undefined },
): Promise<void> {
  const bits = options.readOnly ? readMode : writeMode;
  const root = await files.describe(path, 'shown');
  const rootMatches =
    root?.group === group && (root.mode & (bits | directoryMode)) === (bits | directoryMode);
  if (rootMatches && options.policy === 'OnRootMismatch') return;
  const pending = [path];
  for (let at = pending.pop(); at !== undefined; at = pending.pop()) {
    const found = await files.describe(at, 'shown');
    if (found === undefined || found.type === 'link') continue;
    const isDirectory = found.type === 'directory';
    if (isDirectory) for (const name of await disk.list(at)) pending.push(`${at}/${name}`);
    await files.setAccess(at, { group, mode: found.mode | bits | (isDirectory ? directoryMode : 0) });
  }
}
