import { DiskError } from '../../platform/errors.ts';
import type { PinnedFile } from '../../platform/files.ts';
import type { Platform } from '../../platform/platform.ts';

const readMode = 0o440;
const writeMode = 0o660;
const setgid = 0o2000;
/** The setgid bit, so that new files inherit the group, and search permission for the owner and group. */
const directoryMode = setgid | 0o110;

export interface FsGroupOptions {
  readonly readOnly: boolean;
  readonly policy?: string | undefined;
}

/** The number of files whose group or mode could not be changed, and the first cause. */
interface Refusals {
  count: number;
  cause?: string;
}

/**
 * Applies fsGroup recursively to a volume. With `OnRootMismatch`, it does nothing if the volume's root
 * already has the group and mode. The root changes last, so that an interrupted change is repeated.
 *
 * As in Kubernetes, it continues after a file that it cannot change. It rejects with a DiskError only if it cannot
 * list a directory.
 */
export async function applyFsGroup(
  { disk, files }: Platform,
  path: string,
  group: number,
  options: FsGroupOptions,
): Promise<Refusals> {
  const bits = options.readOnly ? readMode : writeMode;
  const refusals: Refusals = { count: 0 };
  const resolved = await files.resolve(path);
  const root = await files.describe(resolved);
  const rootMatches =
    root?.group === group && (root.mode & (bits | directoryMode)) === (bits | directoryMode);
  if (rootMatches && options.policy === 'OnRootMismatch') return refusals;
  const pending = [resolved];
  while (pending.length > 0) {
    const at = pending.pop()!;
    let isListing = at === resolved;
    try {
      // A running container can replace any directory with a link to the node's files (V4 in volume.ts).
      await files.withPinned(at, async (file) => {
        isListing = file.type === 'directory';
        if (isListing) for (const name of await disk.list(file.path)) pending.push(`${at}/${name}`);
        if (at !== resolved) await change(file, group, bits, refusals);
      });
    } catch (error) {
      if (!(error instanceof DiskError) || (isListing && error.code !== 'ENOENT')) throw error;
      if (error.code !== 'ENOENT') addRefusal(refusals, error);
    }
  }
  await files.withPinned(resolved, (file) => change(file, group, bits, refusals));
  return refusals;
}

/**
 * Reports whether a volume that a pod has used is new again, like an inline CSI volume after a reboot. Its root then
 * belongs to root, and shows no effect of fsGroup.
 */
export async function isReplaced({ files }: Platform, path: string, fsGroup: number): Promise<boolean> {
  const root = await files.describe(path);
  return root?.user === 0 && root.group === 0 && (fsGroup !== 0 || (root.mode & setgid) === 0);
}

async function change(file: PinnedFile, group: number, bits: number, refusals: Refusals): Promise<void> {
  // chown clears the setuid and setgid bits of a file. A directory gets its group last, for `isReplaced`.
  const steps =
    file.type === 'directory'
      ? [{ mode: file.mode | bits | directoryMode }, { group }]
      : [{ group }, { mode: file.mode | bits }];
  let refusal: DiskError | undefined;
  for (const access of steps) {
    try {
      await file.setAccess(access);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      refusal ??= error;
    }
  }
  if (refusal !== undefined) addRefusal(refusals, refusal);
}

function addRefusal(refusals: Refusals, { message }: DiskError): void {
  refusals.count++;
  refusals.cause ??= message;
}
