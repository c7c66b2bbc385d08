import { formatTime } from '../../api/formats/time.ts';
import { equalBytes } from '../../base/bytes.ts';
import type { Disk } from '../../platform/disk.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { readFileIfExists, removeIfExists } from '../runtime/files.ts';
import type { Payload } from './volume.ts';

const directoryMode = 0o755;
const privateMode = 0o600;
/** The symbolic link to the directory that holds the current files. */
const dataLink = '..data';
const newDataLink = '..data_tmp';

/**
 * Replaces all files of a volume atomically (V2 in volume.ts). The files are written to a new directory, and
 * then a symbolic link is switched to it. Readers reach a file through two links: `key → ..data/key` and
 * `..data → ..2026_11_23_…`.
 *
 * @param setOwnership sets the ownership of the new directory before it becomes visible
 * @param mayAdopt keeps the files of an earlier process if they are current, because containers may mount or watch them
 */
export async function writePayload(
  platform: Platform,
  directory: string,
  payload: Payload,
  setOwnership: (path: string) => Promise<void>,
  mayAdopt = false,
): Promise<void> {
  const { disk, files } = platform;
  const generation =
    (mayAdopt ? await findGeneration(platform, directory, payload) : undefined) ??
    (await writeGeneration(platform, directory, payload, setOwnership));
  const visible = new Set([...payload.keys()].map((path) => path.split('/', 1)[0]!));
  const existing = new Set(await disk.list(directory));
  for (const name of visible) {
    if (!existing.has(name)) await files.makeLink(`${directory}/${name}`, `${dataLink}/${name}`);
  }
  for (const name of existing) {
    if (name === dataLink || name === generation || visible.has(name)) continue;
    const path = `${directory}/${name}`;
    if (name.startsWith('..')) await disk.removeTree(path);
    // Any other file or directory holds the mount point of a nested volume.
    else if ((await files.describe(path, 'shown'))?.type === 'link') await disk.remove(path);
  }
}

/** Returns the name of the current directory if it has exactly the files of `payload`. A pod cannot change modes. */
async function findGeneration(
  { disk, files }: Platform,
  directory: string,
  payload: Payload,
): Promise<string | undefined> {
  if (!(await disk.exists(`${directory}/${dataLink}`))) return undefined;
  const root = await files.resolve(`${directory}/${dataLink}`);
  const pending = [...(await disk.list(root))];
  let count = 0;
  for (let path = pending.pop(); path !== undefined; path = pending.pop()) {
    if ((await files.describe(`${root}/${path}`, 'shown'))?.type === 'directory') {
      for (const name of await disk.list(`${root}/${path}`)) pending.push(`${path}/${name}`);
      continue;
    }
    const expected = payload.get(path)?.bytes;
    const found = expected && (await readIfPossible(disk, `${root}/${path}`));
    if (expected === undefined || found === undefined || !equalBytes(found, expected)) return undefined;
    count++;
  }
  return count === payload.size ? root.slice(root.lastIndexOf('/') + 1) : undefined;
}

/** Returns undefined for a file that must be written again, such as one whose mode excludes an agent without root. */
export async function readIfPossible(disk: Disk, path: string): Promise<Uint8Array | undefined> {
  try {
    return await readFileIfExists(disk, path);
  } catch (error) {
    if (error instanceof DiskError) return undefined;
    throw error;
  }
}

/** Writes the files to a new directory, makes that the current one, and returns its name. */
async function writeGeneration(
  platform: Platform,
  directory: string,
  payload: Payload,
  setOwnership: (path: string) => Promise<void>,
): Promise<string> {
  const { disk, files, clock, random } = platform;
  // The mode is set every time, because a crash can follow the directory's creation.
  await disk.makeDirectory(directory);
  await files.setAccess(directory, { mode: directoryMode });
  const time = formatTime(clock.wallMillis()).replaceAll(/[-:T]/g, '_').replace('Z', '');
  const generation = `..${time}.${String(random.integer(1e9)).padStart(9, '0')}`;
  await ensureDirectory(platform, `${directory}/${generation}`);
  for (const [path, { bytes, mode, owner }] of payload) {
    const parents = path.split('/').slice(0, -1);
    for (let i = 1; i <= parents.length; i++)
      await ensureDirectory(platform, `${directory}/${generation}/${parents.slice(0, i).join('/')}`);
    const file = await disk.open(`${directory}/${generation}/${path}`, 'create', mode);
    try {
      await file.write(0, bytes);
    } finally {
      await file.close();
    }
    const isPrivate = owner !== undefined && (await trySetOwner(platform, file.path, owner));
    await files.setAccess(file.path, { mode: isPrivate ? privateMode : mode });
  }
  await setOwnership(`${directory}/${generation}`);
  await removeIfExists(disk, `${directory}/${newDataLink}`);
  await files.makeLink(`${directory}/${newDataLink}`, generation);
  await disk.rename(`${directory}/${newDataLink}`, `${directory}/${dataLink}`);
  return generation;
}

/** Reports whether every file of `payload` can still be reached in `directory`. */
export async function hasAllFiles(
  { files }: Platform,
  directory: string,
  payload: Payload,
): Promise<boolean> {
  for (const path of payload.keys())
    if ((await files.describe(`${directory}/${path}`)) === undefined) return false;
  return true;
}

export function isSamePayload(a: Payload, b: Payload | undefined): boolean {
  if (a.size !== b?.size) return false;
  return [...a].every(([path, { bytes, mode }]) => {
    const other = b.get(path);
    return other?.mode === mode && equalBytes(other.bytes, bytes);
  });
}

async function ensureDirectory({ disk, files }: Platform, path: string): Promise<void> {
  if (await disk.exists(path)) return;
  await disk.makeDirectory(path);
  await files.setAccess(path, { mode: directoryMode });
}

/** Returns false on failure, as when the agent is not root or its user namespace lacks the user. */
async function trySetOwner({ files }: Platform, path: string, user: number): Promise<boolean> {
  try {
    await files.setAccess(path, { user });
    return true;
  } catch (error) {
    if (error instanceof DiskError) return false;
    throw error;
  }
}
