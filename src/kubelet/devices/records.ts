/** The files of the device manager. Each holds a version and a list of items. */

import { mapOf } from '../../api/formats/json.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { ProtoError } from '../../base/protobuf.ts';
import type { Disk } from '../../platform/disk.ts';
import { makeDurableDirectory } from '../../platform/durable-directory.ts';
import { readDurableFile, writeFileAtomically } from '../runtime/files.ts';

const version = 1;

/** Returns the items of a file, none if it is missing, or undefined if it or one of its items is invalid. */
export async function readRecord<T>(
  disk: Disk,
  path: string,
  parse: (item: unknown) => T | undefined,
): Promise<readonly T[] | undefined> {
  const bytes = await readDurableFile(disk, path);
  if (bytes === undefined) return [];
  try {
    const { version: found, items } = mapOf(JSON.parse(decodeUtf8(bytes)));
    if (found !== version || !Array.isArray(items)) return undefined;
    const parsed = items.map(parse);
    return parsed.every((item) => item !== undefined) ? parsed : undefined;
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof ProtoError) return undefined;
    throw error;
  }
}

export async function writeRecord(
  disk: Disk,
  directory: string,
  name: string,
  items: readonly unknown[],
): Promise<void> {
  await makeDurableDirectory(disk, directory);
  await writeFileAtomically(disk, directory, name, encodeUtf8(JSON.stringify({ version, items })));
}
