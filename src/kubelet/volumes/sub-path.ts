import type { Platform } from '../../platform/platform.ts';
import { VolumeError } from './volume.ts';

/**
 * Where `subPath` of a volume is, without links. Folders that are missing are made. Rejects with a VolumeError when it leads outside:
 * what is in a volume its containers write, links to the node's own files too (V4).
 */
export async function findSubPath(
  { disk, files }: Platform,
  volumePath: string,
  subPath: string,
): Promise<string> {
  const root = await files.resolve(volumePath);
  const volume = await files.describe(root);
  let at = root;
  for (const name of subPath.split('/')) {
    if (name === '' || name === '.') continue;
    const next = `${at}/${name}`;
    if (name !== '..' && (await files.describe(next, 'shown')) === undefined) {
      await disk.makeDirectory(next);
      // Whoever may write to the volume may write here.
      if (volume !== undefined) await files.setAccess(next, { mode: volume.mode });
    }
    at = await files.resolve(next);
    if (at !== root && !at.startsWith(`${root}/`))
      throw new VolumeError(`subPath ${JSON.stringify(subPath)} leads outside its volume`);
  }
  return at;
}
